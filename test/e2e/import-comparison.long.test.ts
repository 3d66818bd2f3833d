// @module-tag extended
/** Sound clusters move from real etcds to Keel in drawn ways, and raise no alarm. KEEL_COMPARE_RUNS is the number of draws. */

import { readFileSync, writeFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { Rng } from '../../src/base/util/rng.js';
import { KeelClient } from '../../src/client/index.js';
import { hashesAtRest, putKeys } from '../support/servers/cluster/contents.js';
import { ctl, ctlLine } from '../support/servers/cluster/etcdctl.js';
import { replaceMember } from '../support/servers/cluster/membership.js';
import type { EtcdRelease, Kind } from '../support/servers/cluster/options.js';
import { DEFAULT_TIMING, ETCD_RELEASES } from '../support/servers/cluster/options.js';
import { Cluster } from '../support/servers/cluster.js';
import { PATIENCE_MS, until, untilPasses } from '../support/time/until.js';
import { defaultSeed } from '../support/vitest/slow.js';
import { needs } from '../support/vitest/tiers.js';

const IMPORT = { flags: ['--import-etcd-data'] };

/** Flags for an etcd that checkpoints its leases, and compacts so slowly that a kill interrupts it. */
function etcdFlags(release: EtcdRelease): string[] {
  if (release !== 'etcd') return ['--compaction-batch-limit=1', '--feature-gates=LeaseCheckpoint=true'];
  return ['--experimental-compaction-batch-limit=1', '--experimental-enable-lease-checkpoint'];
}

/** Changes keys, leases, roles and permissions through the members that run, and ends with a compaction. No grant takes access away. */
async function write(cluster: Cluster, rng: Rng): Promise<void> {
  for (const member of cluster.members) member.isServing = member.process.running;
  await using client = new KeelClient({ endpoints: cluster.endpoints });
  const put = (key: string) => untilPasses(() => client.put(key, `${rng.u32()}`));
  for (let left = rng.between(20, 150); left > 0; left--) await put(`k${rng.below(30)}`);
  const role = `role${rng.u32()}`;
  const lines = [`lease grant ${rng.pick([1, 3, 900])}`, `role add ${role}`, `user grant-role app ${role}`];
  // etcd adds a duplicate for each grant but the first of one key.
  for (const end of rng.shuffle(['b', 'c', 'c', 'd'])) lines.push(`role grant-permission app readwrite a ${end}`);
  for (const line of lines) await ctlLine(cluster, line);
  const { header } = await put('last');
  await ctlLine(cluster, `del --prefix k${rng.below(3)}`);
  await ctlLine(cluster, `compact ${header.revision + rng.pick([-10, 0])}`);
  for (const member of cluster.members) member.isServing = true;
}

/** Gives a stopped etcd another hash of the password, as each member of etcd 3.4 made its own. */
function changePasswordHash(cluster: Cluster, name: string, rng: Rng): void {
  const path = `${cluster.member(name).dataDir}/member/snap/db`;
  const salt = `${rng.between(100_000, 999_999)}`;
  const changed = readFileSync(path, 'latin1').replace(/(\$2a\$\d\d\$)[./\w]{6}/g, (_, head) => head + salt);
  writeFileSync(path, changed, 'latin1');
}

async function importOneByOne(cluster: Cluster, rng: Rng, kind: Kind): Promise<void> {
  for (const name of rng.shuffle(cluster.names)) {
    await (rng.chance(1, 2) ? cluster.kill9(name) : cluster.stop(name));
    changePasswordHash(cluster, name, rng);
    if (rng.chance(1, 2)) await write(cluster, rng);
    await cluster.startAs(name, kind, IMPORT);
  }
}

async function restartEach(cluster: Cluster, rng: Rng, kind: Kind): Promise<void> {
  for (const name of rng.shuffle(cluster.names)) {
    await cluster.stop(name);
    if (rng.chance(1, 2)) await write(cluster, rng);
    await cluster.startAs(name, kind);
  }
}

/** Waits until each member has found that the majority has its state, or until one has found a difference. */
async function expectAgreement(cluster: Cluster): Promise<void> {
  const logs = () => cluster.members.map(({ process }) => process.log());
  const differences = () => logs().flatMap((log) => log.match(/.*different states.*/g) ?? []);
  const haveAgreed = () =>
    logs().every((log) => log.split('published local member').at(-1)!.includes('has the same state'));
  await until(() => differences().length > 0 || haveAgreed(), 'the comparison of all members', 2 * PATIENCE_MS);
  expect(differences()).toEqual([]);
  expect(await ctl(cluster, 'alarm', 'list')).toBe('');
}

const WAYS: Record<string, (cluster: Cluster, rng: Rng) => Promise<void>> = {
  async 'all at once, with a member behind'(cluster, rng) {
    await cluster.kill9(rng.pick(cluster.names));
    await write(cluster, rng);
    await Promise.all(cluster.members.filter(({ process }) => process.running).map(({ name }) => cluster.kill9(name)));
    for (const name of cluster.names) changePasswordHash(cluster, name, rng);
    await Promise.all(cluster.names.map((name) => cluster.startAs(name, 'keel', IMPORT)));
  },
  'one by one': (cluster, rng) => importOneByOne(cluster, rng, 'keel'),
  async 'through the previous release, and back to it'(cluster, rng) {
    await importOneByOne(cluster, rng, 'keel-previous');
    await restartEach(cluster, rng, 'keel');
    await expectAgreement(cluster);
    await restartEach(cluster, rng, 'keel-previous');
    await restartEach(cluster, rng, 'keel');
  },
  async 'by new members'(cluster, rng) {
    // Only a snapshot leaves a member without a state hash, and an etcd keeps 5000 entries in any case.
    await putKeys(cluster, 'many', 6100);
    for (const name of rng.shuffle(cluster.names)) {
      await replaceMember(cluster, name, `new-${name}`, 'keel');
      await write(cluster, rng);
    }
  },
};

const FIRST_SEED = Number(process.env.KEEL_COMPARE_SEED ?? defaultSeed());
const DRAWS = Array.from({ length: Number(process.env.KEEL_COMPARE_RUNS ?? 4) }, (_, i) => {
  const seed = FIRST_SEED + i;
  return [ETCD_RELEASES[seed % ETCD_RELEASES.length]!, Object.keys(WAYS)[seed % 4]!, seed] as const;
});

test.each(DRAWS)(
  'a sound cluster of %s that moves %s raises no alarm (seed %i)',
  { ...needs(...ETCD_RELEASES, 'keel-previous'), timeout: 600_000 },
  async (release, way, seed) => {
    const rng = new Rng(seed);
    const flags = ['--bcrypt-cost=4', `--snapshot-count=${rng.pick([50, 1000])}`];
    await using cluster = await Cluster.create({ ...DEFAULT_TIMING, kind: release, etcd: release, flags });
    await Promise.all(cluster.names.map((name) => cluster.startAs(name, release, { flags: etcdFlags(release) })));
    for (const line of ['user add app:secret', 'role add app', 'user grant-role app app']) await ctlLine(cluster, line);
    await write(cluster, rng);
    await WAYS[way]!(cluster, rng);
    await expectAgreement(cluster);
    for (const { process } of cluster.members) expect(process.log()).toContain('read the keys to compare them');

    // The next comparison covers what Keel has applied, such as a new role of a user whose rows differ.
    await write(cluster, rng);
    await restartEach(cluster, rng, 'keel');
    await expectAgreement(cluster);
    expect(await hashesAtRest(cluster)).toHaveLength(1);
  },
);
