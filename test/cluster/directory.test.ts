// @module-tag extended
import {
  chmodSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { findProgram, KEEL_PROGRAM } from '../support/programs/binaries.js';
import { runKeelctl } from '../support/programs/ctl.js';
import { needsSystem } from '../support/vitest/systems.js';
import { needs } from '../support/vitest/tiers.js';
import { LocalCluster, processState, runIn } from './local-cluster.js';

async function pidsOf(cluster: LocalCluster): Promise<number[]> {
  const { pid, members } = await cluster.status();
  return [pid, ...members.map((member) => member.pid!)];
}

async function start(cluster: LocalCluster, program: string): Promise<number[]> {
  const { code, text } = await runIn(cluster.dir, process.execPath, [program, 'cluster', 'up', '-d']);
  expect(code, text).toBe(0);
  return pidsOf(cluster);
}

async function expectNoEffectFromCopy(cluster: LocalCluster, pids: readonly number[]): Promise<void> {
  await using copy = await cluster.copy();
  for (const line of ['status', 'remove a', 'stop'])
    expect(await copy.refused(line)).toContain('no cluster is running');
  await copy.ok('reset --yes');
  expect(await pidsOf(cluster)).toEqual(pids);
}

async function whileSuspended(pid: number, task: () => Promise<void>): Promise<void> {
  process.kill(pid, 'SIGSTOP');
  try {
    await task();
  } finally {
    process.kill(pid, 'SIGCONT');
  }
}

describe('a local cluster', needsSystem('linux'), () => {
  test('ignores commands in a copy of its directory, writes nothing at its old path, and can be stopped after a rename', async () => {
    await using cluster = await LocalCluster.of(['a']);
    const pids = await start(cluster, KEEL_PROGRAM);
    await expectNoEffectFromCopy(cluster, pids);
    const oldPath = cluster.dir;
    cluster.rename();
    // A copy at the old path has the very paths that the running cluster knows.
    await using copy = await cluster.copy();
    renameSync(copy.dir, oldPath);
    copy.dir = oldPath;
    expect(await copy.refused('stop')).toContain('no cluster is running');
    // The member has stopped working, since it would create its next files in the copy.
    await expect.poll(() => cluster.ok('status')).toContain('no leader');
    expect(await cluster.refused('restart a')).toContain('was moved');
    await cluster.ok('stop');
    expect(pids.map(processState)).toEqual(['gone', 'gone']);
    expect(existsSync(join(oldPath, 'data', 'cluster.run.json'))).toBe(true);
  });

  test(
    'of the previous release ignores commands in a copy, and can be stopped after a rename',
    needs('keel-previous'),
    async () => {
      await using cluster = await LocalCluster.of(['a']);
      const pids = await start(cluster, findProgram('keel-previous')!);
      await expectNoEffectFromCopy(cluster, pids);
      cluster.rename();
      await cluster.ok('stop');
      expect(pids.map(processState)).toEqual(['gone', 'gone']);
    },
  );

  test('stops when its data is deleted, and reset fails until then', async () => {
    await using cluster = await LocalCluster.of(['a']);
    const pids = await start(cluster, KEEL_PROGRAM);
    await whileSuspended(pids[0]!, async () => {
      // A member that ran on could notice the deletion, and exit before the commands.
      await whileSuspended(pids[1]!, async () => {
        rmSync(join(cluster.dir, 'data'), { recursive: true });
        for (const line of ['reset --yes', 'stop']) expect(await cluster.refused(line)).toContain('a program serves');
      });
    });
    await expect.poll(() => pids.map(processState)).toEqual(['gone', 'gone']);
    expect(readdirSync(cluster.dir)).toEqual(['cluster.config.json']);
  });

  test('stops when its data is moved to the trash', async () => {
    await using cluster = await LocalCluster.of(['a']);
    const pids = await start(cluster, KEEL_PROGRAM);
    mkdirSync(join(cluster.dir, 'trash'));
    renameSync(join(cluster.dir, 'data'), join(cluster.dir, 'trash', 'data'));
    await expect.poll(() => pids.map(processState)).toEqual(['gone', 'gone']);
  });

  test('stops when an old copy overwrites its run file, and can then be started again', async () => {
    await using cluster = await LocalCluster.of(['a']);
    const path = join(cluster.dir, 'data', 'cluster.run.json');
    await cluster.ok('up -d');
    const old = readFileSync(path);
    await cluster.ok('stop');
    const pids = await start(cluster, KEEL_PROGRAM);
    const current = readFileSync(path);
    writeFileSync(path, old);
    try {
      await expect.poll(() => pids.map(processState)).toEqual(['gone', 'gone']);
    } catch (err) {
      // Without its run file, the test could not stop the cluster.
      writeFileSync(path, current);
      throw err;
    }
    await cluster.ok('up -d');
  });

  test('advises no restart for a member that keelctl has removed', async () => {
    await using cluster = await LocalCluster.of(['a', 'b'], { flags: { 'strict-reconfig-check': false } });
    await cluster.ok('up -d');
    const [a, b] = (await cluster.status()).members;
    await runKeelctl({ args: [`--endpoints=${a!.clientUrls}`, 'member', 'remove', b!.id!] });
    await expect.poll(() => cluster.ok('heal')).toContain('b was removed from the cluster');
    expect(await cluster.ok('heal')).not.toContain('restart');
  });

  test('goes on if its run file cannot be read, and no command takes it for stopped', async () => {
    await using cluster = await LocalCluster.of(['a']);
    const pids = await start(cluster, KEEL_PROGRAM);
    const path = join(cluster.dir, 'data', 'cluster.run.json');
    const content = readFileSync(path);
    // Root ignores the mode, so the content is damaged too.
    writeFileSync(path, '{');
    chmodSync(path, 0);
    try {
      for (const line of ['stop', 'reset --yes', 'up -d'])
        expect(await cluster.refused(line)).toContain('cannot be read');
    } finally {
      chmodSync(path, 0o600);
      writeFileSync(path, content);
    }
    expect(await pidsOf(cluster)).toEqual(pids);
  });

  test('that is suspended makes commands give up, and does not run them when it resumes', async () => {
    await using cluster = await LocalCluster.of(['a']);
    const pids = await start(cluster, KEEL_PROGRAM);
    await whileSuspended(pids[0]!, async () => {
      const texts = await Promise.all(['stop', 'kill a'].map((line) => cluster.refused(line)));
      for (const text of texts) expect(text).toContain(`kill -CONT ${pids[0]}`);
    });
    expect(await pidsOf(cluster)).toEqual(pids);
  });

  test('says in its status that a member has no leader', async () => {
    await using cluster = await LocalCluster.of(['a', 'b', 'c']);
    await cluster.ok('up -d');
    await cluster.ok('cut a');
    await expect.poll(() => cluster.ok('status')).toMatch(/^leader [bc].* a has no leader /);
  });

  test('removes only the certificates that a failed start with --tls has made', async () => {
    await using cluster = await LocalCluster.of(['a'], { flags: { 'heartbeat-interval': 900 } });
    const pki = join(cluster.dir, 'data', 'pki');
    await cluster.refused('up --tls');
    expect(existsSync(pki)).toBe(false);
    cluster.edit('900', '100');
    await using other = await cluster.copy();
    await other.ok('up -d');
    mkdirSync(join(pki, 'etcd'), { recursive: true });
    writeFileSync(join(pki, 'etcd', 'mine'), '');
    expect(await cluster.refused('up -d --tls')).toContain('in use by another program');
    expect(readdirSync(join(pki, 'etcd'))).toEqual(['mine']);
  });
});
