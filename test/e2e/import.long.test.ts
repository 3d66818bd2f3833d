// @module-tag extended

import { existsSync, readdirSync, rmSync, truncateSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { expectNoneLost, Writers } from '../support/clients/writers.js';
import { importEach, importUnderLoad } from '../support/import/in-place.js';
import {
  checksums,
  ctlV2,
  etcdutl,
  fetchJson,
  filesOf,
  saveFiles,
  singleMember,
  visibleState,
} from '../support/import/single-member.js';
import { findProgram, missingProgram, REPO_ROOT } from '../support/programs/binaries.js';
import { hashesAtRest, putKeys } from '../support/servers/cluster/contents.js';
import { shortLogFlags } from '../support/servers/cluster/etcd-flags.js';
import { ctl, ctlLine } from '../support/servers/cluster/etcdctl.js';
import { DEFAULT_TIMING, ETCD_RELEASES } from '../support/servers/cluster/options.js';
import { Cluster } from '../support/servers/cluster.js';
import { ApiServer } from '../support/servers/kube-apiserver.js';
import { sleep } from '../support/servers/member-process.js';
import { TESTS_ALL } from '../support/vitest/slow.js';
import { skipFor } from '../support/vitest/tiers.js';

const base64 = (text: string): string => Buffer.from(text).toString('base64');

async function fill(lone: Cluster, count: number): Promise<void> {
  for (let i = 0; i < count; i++) {
    await fetchJson(lone, '/v3/kv/put', { key: base64(`k${i % 7}`), value: base64(`${i}`.repeat(i % 10 ? 1 : 3000)) });
  }
}

// The gate imports a killed member of each release in import.test.ts.
describe.each(TESTS_ALL ? ETCD_RELEASES : (['etcd', 'etcd-3.7'] as const))('the import of %s', (release) => {
  const options = { ...skipFor(missingProgram(release)), timeout: 600_000 };
  beforeAll(() => void vi.stubEnv('KEEL_TEST_ETCD_BIN', findProgram(release)));
  afterAll(() => void vi.unstubAllEnvs());

  // In test:extended, import.test.ts does this with fewer writes.
  if (TESTS_ALL)
    test('turns three members with TLS and users into Keel under load', options, () => importUnderLoad(300));

  test.each([false, true])(
    'takes what etcdutl snapshot restore has made (--wal-dir: %s)',
    options,
    async (hasWalDir) => {
      await using lone = await Cluster.create(singleMember(release, { hasWalDir }));
      await lone.startAs('m1', 'etcd');
      await fill(lone, 20);
      const backup = join(lone.dir, 'backup.db');
      await ctl(lone, 'snapshot', 'save', backup);
      await lone.kill9('m1');
      rmSync(filesOf(lone), { recursive: true });
      const bump = hasWalDir ? ['--bump-revision=1000', '--mark-compacted'] : [];
      const flags = [...lone.first.identity, ...bump, '--initial-cluster-token=other'];
      await etcdutl(lone, ['snapshot', 'restore', backup, ...flags]);
      await expectAsEtcd(lone, hasWalDir ? 1021 : 0);
    },
  );

  test('takes members that were all killed, one of them after a snapshot from the leader', options, async () => {
    const cluster = await Cluster.start({
      ...DEFAULT_TIMING,
      kinds: ['etcd', 'etcd', 'etcd'],
      flags: shortLogFlags(50),
    });
    try {
      const { process: lagging } = cluster.member('m3');
      await lagging.stop();
      await putKeys(cluster, 'k', 300);
      lagging.start();
      await lagging.ready();
      await expect.poll(() => lagging.log()).toContain('applied snapshot');
      const expected = [await hashesAtRest(cluster), await ctl(cluster, 'member', 'list')];
      await Promise.all(cluster.members.map(({ process }) => process.kill9()));
      await Promise.all(
        cluster.members.map(({ name }) => cluster.startAs(name, 'keel', { flags: ['--import-etcd-data'] })),
      );
      expect([await hashesAtRest(cluster), await ctl(cluster, 'member', 'list')]).toEqual(expected);
    } finally {
      await cluster.dispose();
    }
  });

  test('takes a member whose database has none of its entries yet', options, async () => {
    await using lone = await Cluster.create(singleMember(release));
    await lone.startAs('m1', 'etcd', { flags: ['--backend-batch-interval=1h'] });
    await fill(lone, 20);
    await lone.kill9('m1');
    await expectAsEtcd(lone, 0);
  });

  test('finishes a compaction that etcd had begun', options, async () => {
    await using lone = await Cluster.create(singleMember(release));
    await lone.startAs('m1', 'etcd', {
      flags: [`--${release === 'etcd' ? 'experimental-' : ''}compaction-batch-limit=1`],
    });
    await fill(lone, 500);
    await ctlLine(lone, 'compact 490');
    await lone.kill9('m1');
    await expectAsEtcd(lone, 495);
  });
});

describe.each(['etcd-3.6', 'etcd-3.7'] as const)('the import of %s', (release) => {
  const options = { ...skipFor(missingProgram(release)), timeout: 600_000 };

  test('keeps a downgrade that is in progress', options, async () => {
    await using lone = await Cluster.create(singleMember(release));
    const version = async (): Promise<string> => (await fetchJson(lone, '/version')).etcdcluster;
    const target = release === 'etcd-3.7' ? '3.6' : '3.5';
    await lone.startAs('m1', 'etcd');
    while (!/^3\.[5-7]/.test(await version())) await sleep(50);
    await ctlLine(lone, `downgrade enable ${target}`);
    while ((await version()) !== `${target}.0`) await sleep(50);
    await fill(lone, 5);
    const expected = await visibleState(lone);
    await lone.kill9('m1');
    await lone.startAs('m1', 'keel');
    expect([await visibleState(lone), await version()]).toEqual([expected, `${target}.0`]);
  });
});

/**
 * Starts etcd and then Keel on the same stopped directory, and compares them.
 * @param compactAt revision of a compaction before the comparison, so that none is still running; 0: none
 */
async function expectAsEtcd(lone: Cluster, compactAt: number): Promise<void> {
  const putBack = saveFiles(lone);
  const states = [];
  for (const kind of ['etcd', 'keel'] as const) {
    putBack();
    await lone.startAs('m1', kind);
    const oldest = await ctlLine(lone, 'get k1 --rev=10').catch((err) => /has been compacted/.exec(err.message)?.[0]);
    await ctlLine(lone, 'put after 1');
    if (compactAt > 0) await ctlLine(lone, `compact ${compactAt + 1} --physical`);
    states.push([oldest, await visibleState(lone)]);
    await lone.kill9('m1');
  }
  expect(states[1]).toEqual(states[0]);
}

describe('the import', { ...skipFor(missingProgram('etcd')), timeout: 900_000 }, () => {
  test.each([2, 1000])('refuses keys of the v2 API until they are deleted (--snapshot-count=%i)', async (count) => {
    await using lone = await Cluster.create(singleMember('etcd'));
    const flags = ['--enable-v2', `--snapshot-count=${count}`];
    await lone.startAs('m1', 'etcd', { flags });
    await ctlV2(lone, 'set /network/config 1');
    await fill(lone, 10);
    await lone.kill9('m1');
    const files = checksums(lone);
    const refused = lone.spawnAs('m1', 'keel');
    expect(await refused.exited()).toBe('exited with code 1');
    expect(refused.log()).toMatch(/keys of etcd's v2 API, such as ..\/network\/config/);
    expect(checksums(lone)).toEqual(files);

    await lone.startAs('m1', 'etcd', { flags });
    await ctlV2(lone, 'rm --recursive /network');
    await lone.kill9('m1');
    await expectAsEtcd(lone, 0);
  });

  // The rest is too slow for test:extended, where test/store/server/start/import/crash.test.ts interrupts the import.
  if (!TESTS_ALL) return;

  test('ends with the same hash if its process is killed at any step', async () => {
    await using lone = await Cluster.create(singleMember('etcd', { hasWalDir: true }));
    await lone.startAs('m1', 'etcd', { flags: ['--snapshot-count=20'] });
    await fill(lone, 50);
    const hash = async (): Promise<number> => (await fetchJson(lone, '/v3/maintenance/hashkv', {})).hash;
    const expected = [await hash(), await ctlLine(lone, 'member list')];
    await lone.kill9('m1');
    // The log's files are mostly zeros, which each step would copy and hash.
    for (const name of readdirSync(`${filesOf(lone)}/log`)) truncateSync(`${filesOf(lone)}/log/${name}`, 1 << 20);
    const [putBack, files] = [saveFiles(lone), checksums(lone)];
    const nodeArgs = ['--require', join(REPO_ROOT, 'test/support/import/kill-at-step.cjs')];
    let step = 0;
    for (let isOver = false; !isOver; step++) {
      putBack();
      expect(await lone.spawnAs('m1', 'keel', { nodeArgs, env: { KILL_AT_STEP: `${step}` } }).exited()).toContain(
        'SIGKILL',
      );
      isOver = existsSync(`${filesOf(lone)}/data/member/keel`) && !existsSync(`${filesOf(lone)}/data/member/importing`);
      await lone.startAs('m1', 'keel');
      expect([await hash(), await ctlLine(lone, 'member list')], `after step ${step}`).toEqual(expected);
      await lone.kill9('m1');
      expect(checksums(lone, /before-import/)).toEqual(files);
    }
    expect(step).toBeGreaterThan(40);
  });

  test(
    'goes on beneath a real kube-apiserver, whose watch misses nothing',
    skipFor(missingProgram('kube-apiserver')),
    async () => {
      const cluster = await Cluster.start({ ...DEFAULT_TIMING, kinds: ['etcd', 'etcd', 'etcd'] });
      let server: ApiServer | undefined;
      try {
        const api = await ApiServer.start(cluster.endpoints);
        server = api;
        const maps = '/api/v1/namespaces/default/configmaps';
        const told: string[] = [];
        api.watch(`${maps}?watch=1`, told);
        let next = 0;
        const create = async () => {
          const name = `map-${next}`;
          const { status } = await api.call('POST', maps, { metadata: { name } }).catch(() => ({ status: 0 }));
          // A create whose answer was lost with a member may have taken place.
          if (status !== 201 && status !== 409) return undefined;
          next++;
          return name;
        };
        const writers = new Writers(create, { pauseMs: 30 });
        await importEach(cluster, () => writers.waitForMore(30, 300_000)).finally(() => writers.stop());
        const created = writers.acknowledged;
        const { items } = (await api.call('GET', maps)).body;
        const stored = items.map(({ metadata }: any) => metadata.name);
        expectNoneLost(created, stored, 'kube-apiserver');
        await expect.poll(() => told.slice(0, created.length)).toEqual(created);
        await expect.poll(() => hashesAtRest(cluster)).toHaveLength(1);
      } finally {
        server?.stop();
        await cluster.dispose();
      }
    },
  );
});
