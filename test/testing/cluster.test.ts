// @module-tag extended
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { TestCluster, TestClusterMember } from '../../src/testing/index.js';
import { startTestCluster, startTestMember } from '../../src/testing/index.js';
import { REPO_ROOT } from '../support/binaries.js';
import { extended } from '../support/tiers.js';

const answers = ({ endpoint }: { endpoint: string }) =>
  fetch(`${endpoint}/version`).then(
    () => true,
    () => false,
  );

describe('startTestMember', () => {
  test('a test member keeps its data through a kill, and stop() leaves neither port nor folder', async () => {
    const member = await startTestMember({ flags: { 'max-txn-ops': 5 } });
    await member.client.put('a', '1');
    await member.kill();
    expect(await answers(member)).toBe(false);
    await member.restart();
    expect(String((await member.client.get('a')).kvs[0]?.value)).toBe('1');
    await member[Symbol.asyncDispose]();
    expect([await answers(member), existsSync(dirname(member.dataDir))]).toEqual([false, false]);
    await member.stop();
    await expect(member.restart()).rejects.toThrow('stop() was called');
  });

  test.each([
    ['is killed', 'setInterval(() => {}, 1000)'],
    ['forgets stop()', ''],
  ])('a test member is gone when its test process %s', async (_how, rest) => {
    const entry = pathToFileURL(join(REPO_ROOT, 'dist', 'testing', 'index.js'));
    const program = `const { client, endpoint, dataDir } = await (await import('${entry}')).startTestMember();
      await client.put('a', '1'); console.log(JSON.stringify({ endpoint, dataDir })); ${rest}`;
    const child = spawn(process.execPath, ['--input-type=module', '-e', program], {
      stdio: ['ignore', 'pipe', 'inherit'],
      env: { ...process.env, ETCD_NAME: 'of-the-shell' },
    });
    const exited = once(child, 'exit');
    const member = JSON.parse(String(await once(child.stdout, 'data')));
    if (rest !== '') child.kill('SIGKILL');
    await exited;
    await expect.poll(() => existsSync(dirname(member.dataDir))).toBe(false);
    expect(await answers(member)).toBe(false);
  });

  test.each([
    [{ flag: {} }, 'Did you mean flags?'],
    [{ members: 5 }, 'Did you mean size?'],
    [{ size: 0 }, 'size must be a whole number from 1 to 9'],
    [{ flags: ['--x'] }, 'flags must be an object'],
    [{ flags: { 'data-dir': 'x' } }, 'the flag "data-dir" cannot be set'],
    [{ size: 1, flags: { 'no-such': 1 } }, /m1 ended with status 2\n.*no-such/],
  ])('startTestCluster(%j) is refused with the reason', async (options, reason) => {
    await expect(startTestCluster(options as never)).rejects.toThrow(reason);
  });
});

describe('startTestCluster', extended, () => {
  let cluster: TestCluster;
  beforeAll(async () => {
    cluster = await startTestCluster();
  });
  afterAll(() => cluster.stop());
  const keelctl = ({ endpoint }: TestClusterMember, ...args: string[]) =>
    execFileSync(process.execPath, [join(REPO_ROOT, 'dist', 'cli', 'keelctl.js'), '--endpoints', endpoint, ...args], {
      encoding: 'utf8',
    });

  test('a leader that is cut off is replaced, misses writes, and has them after heal()', async () => {
    const old = await cluster.leader();
    await cluster.cut(old);
    const leader = await cluster.leader();
    expect(leader).not.toBe(old);
    // Blocks this process: the network between the members must not depend on it.
    keelctl(leader, 'put', 'cut', '1');
    expect(keelctl(old, 'get', 'cut', '--consistency=s')).toBe('');
    await cluster.heal();
    expect(keelctl(old, 'get', 'cut', '--consistency=s')).toBe('cut\n1\n');
    await expect(cluster.cut('m1' as never)).rejects.toThrow('members of this cluster');
  });

  test('members that were all killed restart one after the other, although the first has no quorum', async () => {
    await cluster.client.put('kept', '1');
    await Promise.all(cluster.members.map((member) => member.kill()));
    for (const member of cluster.members) await member.restart();
    expect((await cluster.client.get('kept')).count).toBe(1);
  });
});
