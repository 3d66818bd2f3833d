// @module-tag extended
/** What each earlier release has stored opens whole in this one. `npm run suite -- freeze` has written the fixtures. */
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { KEEL_FORMAT } from '../../src/store/storage/backend/keel-file.js';
import { takeAddresses } from '../support/network/fixed-addresses.js';
import { KEEL_PROGRAM } from '../support/programs/binaries.js';
import type { Frozen } from '../support/releases/fixtures.js';
import { clockAt, unpack } from '../support/releases/fixtures.js';
import type { Site } from '../support/releases/stored-forms.js';
import {
  CLUSTER_PORTS,
  callKube,
  contentOf,
  HOST,
  inShop,
  kubeObjects,
  onCluster,
  onMember,
  PEER_URL,
  run,
  startCluster,
  startKube,
  startMember,
} from '../support/releases/stored-forms.js';
import { RELEASED } from '../support/releases/versions.js';
import { until } from '../support/time/until.js';
import { needsSystem } from '../support/vitest/systems.js';
import { needs } from '../support/vitest/tiers.js';

const isAtLeast = (version: string, first: string): boolean => RELEASED.indexOf(version) <= RELEASED.indexOf(first);

describe.each(RELEASED)('Keel %s', { ...needsSystem('loopback'), ...needs('etcdctl'), timeout: 300_000 }, (version) => {
  let site: Site;
  let frozen: Frozen;
  takeAddresses(HOST);
  beforeAll(() => {
    const dir = mkdtempSync(join(tmpdir(), 'keel-releases-'));
    frozen = unpack(version, dir);
    site = { program: KEEL_PROGRAM, dir, env: clockAt(frozen) };
  });
  afterAll(() => rmSync(site.dir, { recursive: true, force: true }));

  const read = (name: string): string => readFileSync(join(site.dir, name), 'utf8');
  const keelutl = (line: string) => run({ ...site, program: join(dirname(KEEL_PROGRAM), 'keelutl.js') }, line);

  /** @returns the content of the files below a directory whose names match */
  function filesIn(folder: string, pattern: RegExp): Record<string, string> {
    const names = readdirSync(join(site.dir, folder), { recursive: true, encoding: 'utf8' });
    const matching = names.filter((name) => pattern.test(name));
    expect(matching).not.toEqual([]);
    return Object.fromEntries(matching.map((name) => [name, read(join(folder, name))]));
  }

  async function expectRestored(file: string): Promise<void> {
    const identity = `--name=m1 --initial-cluster=m1=${PEER_URL} --initial-advertise-peer-urls=${PEER_URL}`;
    await keelutl(`snapshot restore ${file} --data-dir=${file}.keel --bump-revision=0 ${identity}`);
    await using _ = await startMember(site, `${file}.keel`);
    expect(await contentOf(onMember)).toEqual(frozen.saved);
  }

  test('its data directory opens after a crash, and again after a large write', async () => {
    await using member = await startMember(site, 'data');
    expect(await contentOf(onMember)).toEqual(frozen.data);
    // The first large value changes a directory of format 1 to format 2.
    await onMember('put later', 'x'.repeat(5000));
    const content = await contentOf(onMember);
    expect(content.keys).toEqual(expect.arrayContaining(frozen.data.keys));
    await member.stop('SIGTERM');
    expect(read('data/member/keel/KEEL')).toContain(`"keel":${KEEL_FORMAT},`);
    await using _ = await startMember(site, 'data');
    expect(await contentOf(onMember)).toEqual(content);
  });

  test('its snapshot restores', () => expectRestored('snapshot.db'));

  if (isAtLeast(version, '0.3.0'))
    test('its backup restores', async () => {
      const key = existsSync(join(site.dir, 'backup.key')) ? ' --identity=backup.key' : '';
      await keelutl(`backup export file://${site.dir}/backup export.db --revision=${frozen.saved.revision}${key}`);
      await expectRestored('export.db');
    });

  test('its local cluster starts with its certificates, and each member has all keys', async () => {
    const authority = filesIn('local/pki/etcd', /ca\.(crt|key)$/);
    await using _ = await startCluster(site);
    for (const member of CLUSTER_PORTS.keys()) expect(await contentOf(onCluster(site, member))).toEqual(frozen.cluster);
    await onCluster(site)('put later 1');
    expect(filesIn('local/pki/etcd', /ca\.(crt|key)$/)).toEqual(authority);
  });

  test('its objects of keel kube are served, and its Deployment scales without a rollout', async () => {
    const keys = filesIn('kube/pki', /^(ca|sa)\./);
    await using _ = await startKube(site);
    // A later release may add the default of a new field.
    expect(await kubeObjects()).toMatchObject(frozen.kube);
    const deployment = `${inShop('apps/v1', 'deployments')}/web`;
    await callKube('PUT', `${deployment}/scale`, {
      metadata: { name: 'web', namespace: 'shop' },
      spec: { replicas: 2 },
    });
    await until(async () => (await callKube('GET', deployment)).includes('"availableReplicas":2'), 'two pods run');
    const uids = (await kubeObjects()).map(({ metadata }) => metadata.uid);
    expect(uids).toEqual(expect.arrayContaining(frozen.kube.map(({ metadata }) => metadata.uid)));
    expect(uids).toHaveLength(frozen.kube.length + 1);
    expect(filesIn('kube/pki', /^(ca|sa)\./)).toMatchObject(keys);
  });

  if (isAtLeast(version, '0.5.0'))
    test('its directory of keel init takes another member and user, and keeps its CAs and secrets', async () => {
      const KEPT = /\.crt$|password|backup\.key$/;
      const before = filesIn('prod', KEPT);
      await run(site, 'init prod c=10.0.0.3 --user blog');
      expect(filesIn('prod', KEPT)).toMatchObject(before);
      expect(read('prod/member-c/peer-ca.crt')).toBe(before['member-a/peer-ca.crt']);
      expect(read('prod/member-c/keel.yaml')).toContain(
        /^backup-encrypt-to: .+/m.exec(read('prod/member-a/keel.yaml'))![0],
      );
      expect(read('prod/user-blog/client.crt')).toContain('BEGIN CERTIFICATE');
    });
});
