import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { PART_NAME } from '../../../src/base/util/files/part-names.js';
import { Cluster } from '../../support/servers/cluster.js';
import { until } from '../../support/time/until.js';
import { HUGE_BYTES, LARGE_BYTES, metric, put, request } from './requests.js';
import { missingSyncs, NEVER_READ } from './rule.js';
import { needsTracing, PATHS, TracedDisks } from './traced-disks.js';

/**
 * Runs a command once for each path that it syncs, and fails the last sync of that path.
 * @param command gets the path for its result
 * @returns the paths whose failure the command has ignored
 */
async function ignoredFailures(
  disks: TracedDisks,
  name: string,
  command: (target: string) => string[],
): Promise<string[]> {
  const target = join(disks.root, name);
  const { code, err } = await disks.run(name, command(target));
  expect(code, err).toBe(0);
  const synced = disks.calls(name).flatMap(({ kind, path }) => (kind === 'sync' ? [path] : []));
  const paths = [...new Set(synced)].filter((path) => path.startsWith(disks.root) && !NEVER_READ.test(path));
  expect(paths.length, 'a file and its directory are synced').toBeGreaterThanOrEqual(2);

  const ignored: string[] = [];
  for (const [i, path] of paths.entries()) {
    const run = `${name}-${i}`;
    rmSync(target, { recursive: true, force: true });
    // The part of a saved file has another name in each run.
    disks.fail(run, path.replace(PART_NAME, '.*.part'), synced.filter((it) => it === path).length);
    const result = await disks.run(run, command(target));
    expect(disks.has(run, 'failed'), `the sync of ${path} has failed`).toBe(true);
    if (result.code === 0) ignored.push(path);
  }
  return ignored;
}

/** Writes until the member exits, and checks that its next start has every acknowledged write. @returns the log of the first run */
async function writeUntilExit(disks: TracedDisks, cluster: Cluster, bytes: number): Promise<string> {
  const member = cluster.first;
  let acknowledged = 0;
  const writeOrSeeExit = async () => {
    acknowledged = Number((await put(member, 'key', bytes)) ?? acknowledged);
    return !member.process.running;
  };
  await until(writeOrSeeExit, 'the member exits');
  expect(await member.process.exited()).toBe('exited with code 1');
  const log = member.process.log();
  disks.release('m1');
  await cluster.restart('m1');
  const { header } = await until(() => request(member, 'kv/range', { key: btoa('key'), keys_only: true }));
  expect(Number(header.revision)).toBeGreaterThanOrEqual(acknowledged);
  return log;
}

describe('a failed sync', needsTracing, () => {
  test.each([
    ['the WAL', PATHS.segment, 10],
    ["the WAL's directory", PATHS.walDirectory, HUGE_BYTES],
    ["the WAL's mark", PATHS.mark, HUGE_BYTES],
    ["LevelDB's batch", PATHS.batch, 10],
    ["LevelDB's directory", PATHS.store, 10],
    ['a value file', PATHS.valueFile, LARGE_BYTES],
    ["a new value file's directory", PATHS.store, LARGE_BYTES],
  ])('of %s stops the member, and its next start has all acknowledged writes', async (_, pattern, bytes) => {
    using disks = new TracedDisks();
    await using cluster = await Cluster.start({ ...disks.forCluster, size: 1 });
    disks.fail('m1', pattern);
    expect(await writeUntilExit(disks, cluster, bytes)).toMatch(/EIO|Input\/output error/);
  });

  test('of the WAL is not acknowledged', async () => {
    using disks = new TracedDisks();
    await using cluster = await Cluster.start({ ...disks.forCluster, size: 1 });
    await until(() => put(cluster.first, 'first'));
    disks.fail('m1', PATHS.segment);
    expect(await put(cluster.first, 'second')).toBeUndefined();
  });

  test("of a backup's file keeps that file out of the backup", async () => {
    using disks = new TracedDisks();
    disks.fail('m1', '*/.partial/*');
    const flags = [`--backup-url=file://${disks.root}/backup`];
    await using cluster = await Cluster.start({ ...disks.forCluster, size: 1, flags });
    const revision = Number(await until(() => put(cluster.first, 'key')));
    await until(async () => (await metric(cluster.first, 'keel_backup_revision')) === revision);
    await cluster.stop('m1');
    expect(disks.has('m1', 'failed')).toBe(true);
    expect(missingSyncs(disks.calls('m1'))).toEqual([]);
  });

  test('of any file or directory fails the saving of a snapshot', async () => {
    using disks = new TracedDisks();
    await using cluster = await Cluster.start({ size: 1 });
    const { endpoint, dataDir } = cluster.first;
    const online = (file: string) => [
      'keelctl',
      `--endpoints=${endpoint}`,
      '--dial-timeout=60s',
      'snapshot',
      'save',
      file,
    ];
    expect(await ignoredFailures(disks, 'online', online)).toEqual([]);
    await cluster.stop('m1');
    const offline = (file: string) => ['keelutl', 'snapshot', 'save', file, `--data-dir=${dataDir}`];
    expect(await ignoredFailures(disks, 'offline', offline)).toEqual([]);
  });

  test('of any file or directory fails a restore', { timeout: 600_000 }, async () => {
    using disks = new TracedDisks();
    await using cluster = await Cluster.start({ size: 1 });
    await until(() => put(cluster.first, 'key', LARGE_BYTES));
    await cluster.stop('m1');
    const file = join(disks.root, 'snapshot.db');
    await disks.run('save', ['keelutl', 'snapshot', 'save', file, `--data-dir=${cluster.first.dataDir}`]);
    const restore = (dir: string) => ['keelutl', 'snapshot', 'restore', file, `--data-dir=${dir}`];
    expect(await ignoredFailures(disks, 'restore', restore)).toEqual([]);
  });
});

test(
  'a full disk stops the member, and it starts with all acknowledged writes once it has room',
  needsTracing,
  async () => {
    using disks = new TracedDisks();
    await using cluster = await Cluster.start({ ...disks.forCluster, size: 1 });
    await until(() => put(cluster.first, 'before'));
    disks.fill('m1');
    expect(await writeUntilExit(disks, cluster, 10)).toMatch(/no space left on device/i);
    expect(await request(cluster.first, 'kv/range', { key: btoa('before') })).toMatchObject({ count: '1' });
  },
);
