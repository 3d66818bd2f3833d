/** Each test traces the built programs while they do one kind of work, and holds the trace against rule.ts. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { putKeys } from '../../support/servers/cluster/contents.js';
import type { Member } from '../../support/servers/cluster.js';
import { Cluster } from '../../support/servers/cluster.js';
import { until } from '../../support/time/until.js';
import { needs } from '../../support/vitest/tiers.js';
import { HUGE_BYTES, LARGE_BYTES, metric, put, request } from './requests.js';
import { missingSyncs } from './rule.js';
import { needsTracing, PATHS, TracedDisks } from './traced-disks.js';

const SHORT_LOG = ['--snapshot-count=20', '--snapshot-catchup-entries=5', '--max-wals=1'];

/** @param renamed the paths that the work must have renamed into place. They show that it was done, and that the trace has seen it. */
function expectAllSynced(disks: TracedDisks, name: string, ...renamed: RegExp[]): void {
  const missing = missingSyncs(disks.calls(name)).map((text) => text.replaceAll(disks.root, ''));
  expect(missing, missing[0]).toEqual([]);
  expect(renamed.filter((path) => !disks.has(name, 'rename', path))).toEqual([]);
}

async function stop(member: Member): Promise<void> {
  expect(await member.process.stop()).toBe('was ended by SIGTERM');
}

async function run(disks: TracedDisks, name: string, command: string[]): Promise<void> {
  const { code, err } = await disks.run(name, command);
  expect(code, err).toBe(0);
}

const keelctl = (member: Member, ...args: string[]): string[] => [
  'keelctl',
  `--endpoints=${member.endpoint}`,
  '--command-timeout=60s',
  '--dial-timeout=60s',
  ...args,
];

/** Puts a small value, and one for a value file. @returns the revision */
async function fill(member: Member): Promise<string> {
  await until(() => put(member, 'small'));
  return until(() => put(member, 'large', LARGE_BYTES));
}

describe('no step comes before the syncs that it rests on', needsTracing, () => {
  test('when a member starts in new directories, fills a WAL segment, compacts and defragments', async () => {
    using disks = new TracedDisks();
    const place = (_: string, dir: string) => ({
      dataDir: join(dir, 'new/for/data'),
      walDir: join(dir, 'other/for/wal'),
    });
    await using cluster = await Cluster.start({ ...disks.forCluster, size: 1, place, flags: SHORT_LOG });
    const member = cluster.first;
    await putKeys(cluster, 'at once/', 300);
    for (let i = 0; i < 50; i++) await until(() => put(member, `key ${i % 2}`, HUGE_BYTES));
    await until(
      async () => (await put(member, 'small')) && disks.has('m1', 'delete', /\.wal$/),
      'the first segment is deleted',
    );
    const revision = await fill(member);
    expect(await request(member, 'kv/compaction', { revision, physical: true })).toBeDefined();
    await run(disks, 'defrag', keelctl(member, 'defrag'));
    await until(() => disks.has('m1', 'delete', /\.val$/), 'a value file is deleted');
    await fill(member);
    await stop(member);
    expectAllSynced(disks, 'm1', /\/KEEL$/, /\/snap\/db$/, /\/0+1-\w+\.wal$/);
  });

  test('when a member starts after a kill between a write and its sync, and when it forces a new cluster', async () => {
    using disks = new TracedDisks();
    const flags = [`--backup-url=file://${disks.root}/backup`];
    await using cluster = await Cluster.start({ ...disks.forCluster, size: 1, flags });
    await fill(cluster.first);
    await run(disks, 'now', keelctl(cluster.first, 'backup', 'now'));
    disks.hold('m1', PATHS.segment);
    const unsynced = put(cluster.first, 'unsynced');
    await until(() => disks.has('m1', 'held'));
    await cluster.kill9('m1');
    await unsynced;
    disks.release('m1');
    await cluster.restart('m1');
    await fill(cluster.first);
    await stop(cluster.first);
    await cluster.startAs('m1', 'keel', { flags: ['--force-new-cluster'] });
    await fill(cluster.first);
    await stop(cluster.first);
    expectAllSynced(disks, 'm1', /\.wal$/);
  });

  test('when a follower installs a snapshot of its leader, and when it sets damaged files aside', async () => {
    using disks = new TracedDisks();
    await using cluster = await Cluster.start({ baseDir: disks.root, flags: SHORT_LOG });
    const follower = cluster.member('m3');
    await stop(follower);
    await fill(cluster.first);
    await putKeys(cluster, 'missed/', 300);
    await cluster.startAs('m3', 'keel', { wrapper: disks.wrapper('m3') });
    await cluster.converged();
    await stop(follower);
    expect(disks.has('m3', 'delete', /\/db-\d+$/), 'the snapshot has replaced the store').toBe(true);

    for (const part of ['log', 'store']) {
      writeFileSync(join(follower.dataDir, 'member', `${part}.damaged`), '');
      await cluster.restart('m3');
      await cluster.converged();
      await stop(follower);
    }
    expectAllSynced(disks, 'm3', /\/damaged-1\/wal\//, /\/damaged-2\/keel\//);
  });

  test('when keelctl and keelutl save a snapshot, and keelutl restores it', async () => {
    using disks = new TracedDisks();
    await using cluster = await Cluster.start({ size: 1 });
    const member = cluster.first;
    await fill(member);
    await run(disks, 'online', keelctl(member, 'snapshot', 'save', join(disks.root, 'online.db')));
    expectAllSynced(disks, 'online', /online\.db$/);
    await run(disks, 'export', keelctl(member, 'export', 'large', `--output=${disks.root}/keys.json`));
    expectAllSynced(disks, 'export', /keys\.json$/);
    await stop(member);
    const file = join(disks.root, 'offline.db');
    await run(disks, 'offline', ['keelutl', 'snapshot', 'save', file, `--data-dir=${member.dataDir}`]);
    expectAllSynced(disks, 'offline', /offline\.db$/);
    const restore = ['keelutl', 'snapshot', 'restore', file];
    await run(disks, 'restore', [...restore, `--data-dir=${disks.root}/new/for/data`]);
    expectAllSynced(disks, 'restore', /\/member\/keel$/);
    await run(disks, 'defrag', ['keelutl', 'defrag', `--data-dir=${disks.root}/new/for/data`]);
    expectAllSynced(disks, 'defrag', /\/CURRENT$/);
    await run(disks, 'apart', [...restore, `--data-dir=${disks.root}/data`, `--wal-dir=${disks.root}/other/for/wal`]);
    expectAllSynced(disks, 'apart', /\/member\/keel$/);
  });

  test('when a member writes a backup, keelutl exports it, and a start restores it', async () => {
    using disks = new TracedDisks();
    const url = `file://${disks.root}/new/for/backup`;
    await using cluster = await Cluster.start({ ...disks.forCluster, size: 1, flags: [`--backup-url=${url}`] });
    await run(disks, 'now', keelctl(cluster.first, 'backup', 'now'));
    const revision = await fill(cluster.first);
    await until(async () => (await metric(cluster.first, 'keel_backup_revision')) === Number(revision));
    await stop(cluster.first);
    expectAllSynced(disks, 'm1', /\/backup\/.*snap/, /\/backup\/.*log/);

    const file = join(disks.root, 'exported.db');
    await run(disks, 'export', ['keelutl', 'backup', 'export', url, file]);
    expectAllSynced(disks, 'export', /exported\.db$/);

    for (const [name, source] of Object.entries({ backup: url, snapshot: `file://${file}` })) {
      const flags = ['--auto-rejoin', `--restore-from=${source}`];
      await using restored = await Cluster.start({ ...disks.forCluster, names: [name], flags });
      await fill(restored.first);
      await stop(restored.first);
      expectAllSynced(disks, name, /\/member\/keel$/);
    }
  });

  test.for(['in', 'outside'])(
    "when a member imports etcd's files, with the WAL %s the data directory",
    needs('etcd'),
    async (where) => {
      using disks = new TracedDisks();
      const place = (_: string, dir: string) => (where === 'in' ? {} : { walDir: join(dir, 'wal') });
      const options = { kind: 'etcd', size: 1, baseDir: disks.root, place, keelFlags: ['--import-etcd-data'] } as const;
      await using cluster = await Cluster.start(options);
      await fill(cluster.first);
      await cluster.stop('m1');
      await cluster.startAs('m1', 'keel', { wrapper: disks.wrapper('m1') });
      await fill(cluster.first);
      await stop(cluster.first);
      expectAllSynced(disks, 'm1', /\/snap\.before-import$/, /\/member\/keel$/);
    },
  );

  test('when keelctl keeps the plan of a large undo', async () => {
    using disks = new TracedDisks();
    await using cluster = await Cluster.start({ size: 1 });
    const revision = await fill(cluster.first);
    await putKeys(cluster, 'mistake/', 300);
    const undo = keelctl(cluster.first, 'undo', '--prefix', 'mistake/', `--to=${revision}`, '--delete-newer', '--yes');
    const { code, err } = await disks.run('undo', undo, { XDG_STATE_HOME: join(disks.root, 'new/for/state') });
    expect(code, err).toBe(0);
    expectAllSynced(disks, 'undo', /\/keelctl\/[^/]+$/);
  });

  test('when keel init writes keys and certificates', async () => {
    using disks = new TracedDisks();
    await run(disks, 'init', ['keel', 'init', join(disks.root, 'new/for/cluster'), 'a=127.0.0.1']);
    expectAllSynced(disks, 'init', /key/);
  });
});
