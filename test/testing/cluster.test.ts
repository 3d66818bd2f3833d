// @module-tag extended
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { KeelClient } from '../../src/client/index.js';
import type { TestCluster, TestClusterMember } from '../../src/testing/index.js';
import { startTestCluster, startTestMember } from '../../src/testing/index.js';
import { freePorts } from '../support/network/ports.js';
import { KEEL_PROGRAM, REPO_ROOT } from '../support/programs/binaries.js';
import { extended, skipFor } from '../support/vitest/tiers.js';

const answers = ({ endpoint }: { endpoint: string }) =>
  fetch(`${endpoint}/version`).then(
    () => true,
    () => false,
  );

const pausing = skipFor(process.platform === 'win32' ? 'Windows has no SIGSTOP' : undefined);

test('with the option auth, each member demands a login, also after a restart, and the client is root', async () => {
  await using cluster = await startTestCluster({ auth: true });
  const put = async (endpoints: string, auth: TestCluster['auth']) => {
    await using client = new KeelClient({ endpoints, auth });
    return await client.put('a', '1').then(
      () => 'written',
      (err) => err.code,
    );
  };
  for (const { endpoint } of cluster.members) {
    expect([await put(endpoint, undefined), await put(endpoint, cluster.auth)]).toEqual(['ERR_USER_EMPTY', 'written']);
  }
  await cluster.client.auth.userAdd('ann', 'secret');
  const leader = await cluster.leader();
  await leader.restart();
  expect(await put(leader.endpoint, { name: 'ann', password: 'secret' })).toBe('ERR_PERMISSION_DENIED');
  await expect(startTestMember({ auth: { password: 'x' } as never })).rejects.toThrow('auth must be true or false');
});

describe('startTestMember', () => {
  test('a paused member answers nothing until it is resumed, and stop() ends a paused one', pausing, async () => {
    await using member = await startTestMember();
    await member.client.put('a', '1');
    await member.pause();
    await expect(member.client.get('a', { timeoutMs: 300 })).rejects.toMatchObject({ code: 'ERR_DEADLINE_EXCEEDED' });
    await member.resume();
    expect((await member.client.get('a')).count).toBe(1);
    await member.kill();
    await expect(member.pause()).rejects.toThrow('m1 is down and cannot be paused');
    await member.restart();
    await member.pause();
    await member.stop();
    expect(() => process.kill(member.pid!, 0)).toThrow('ESRCH');
  });

  test('a test member tells the id of its present process, and its log through restarts', async () => {
    await using member = await startTestMember({ flags: { 'log-level': 'info' } });
    const first = member.pid!;
    expect(process.kill(first, 0)).toBe(true);
    await member.kill();
    expect(member.pid).toBeUndefined();
    await member.restart();
    expect([member.pid === first, process.kill(member.pid!, 0)]).toEqual([false, true]);
    await expect.poll(async () => (await member.log()).match(/"keel-version"/g)?.length).toBe(2);
  });

  test('pid is undefined after the process has ended by itself', async () => {
    await using member = await startTestMember();
    process.kill(member.pid!, 'SIGKILL');
    await expect.poll(() => member.pid).toBeUndefined();
  });

  test('kill() and pause() act on the new process of a restart() that has begun', pausing, async () => {
    await using member = await startTestMember();
    await Promise.all([member.restart(), member.kill()]);
    expect([member.pid, await answers(member)]).toEqual([undefined, false]);
    await Promise.all([member.restart(), member.pause()]);
    await expect(member.client.get('a', { timeoutMs: 300 })).rejects.toMatchObject({ code: 'ERR_DEADLINE_EXCEEDED' });
    await member.resume();
    expect(await answers(member)).toBe(true);
  });

  test('restart() waits until the member serves, also if its quorum needs a member that the test has added', async () => {
    await using member = await startTestMember();
    const [clientUrl, peerUrl] = (await freePorts(2)).map((port) => `http://127.0.0.1:${port}`) as [string, string];
    const { members } = await member.client.cluster.memberAdd([peerUrl]);
    const restarted = member.restart().then(() => 'restarted');
    await expect.poll(() => member.log()).toContain('not serving clients yet');
    expect(await Promise.race([restarted, 'waits'])).toBe('waits');

    const list = members.map(({ name, peerUrls }) => `${name || 'added'}=${peerUrls[0]}`);
    const flags = {
      name: 'added',
      'data-dir': join(dirname(member.dataDir), 'added'),
      'listen-client-urls': clientUrl,
      'advertise-client-urls': clientUrl,
      'listen-peer-urls': peerUrl,
      'initial-advertise-peer-urls': peerUrl,
      'initial-cluster': list.join(),
      'initial-cluster-state': 'existing',
    };
    const args = Object.entries(flags).map(([flag, value]) => `--${flag}=${value}`);
    const added = spawn(process.execPath, [KEEL_PROGRAM, 'server', ...args], { stdio: 'ignore' });
    onTestFinished(() => void added.kill('SIGKILL'));
    await restarted;
    await member.client.put('a', '1');
    added.kill('SIGKILL');
    await once(added, 'exit');
  });

  test('a cut client link keeps its own clients away until it is healed, and no others', async () => {
    await using member = await startTestMember();
    const link = await member.clientLink();
    await using client = new KeelClient({ endpoints: link.endpoints });
    await client.put('a', '1');
    await link.cut();
    await expect(client.get('a', { timeoutMs: 300 })).rejects.toMatchObject({ code: 'ERR_DEADLINE_EXCEEDED' });
    await member.client.put('a', '2');
    await link.heal();
    expect(String((await client.get('a')).kvs[0]?.value)).toBe('2');
  });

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

  test('a leader behind a silent cut is replaced, and the cut outlasts its restart', async () => {
    const old = await cluster.leader();
    await cluster.cut(old, { silent: true });
    const leader = await cluster.leader();
    expect(leader).not.toBe(old);
    keelctl(leader, 'put', 'silent', '1');
    expect(keelctl(old, 'get', 'silent', '--consistency=s')).toBe('');
    await old.restart();
    expect(() => keelctl(old, 'get', 'silent', '--command-timeout=2s')).toThrow();
    await cluster.heal();
    expect(keelctl(old, 'get', 'silent', '--consistency=s')).toBe('silent\n1\n');
  });

  test('a follower that is cut one way receives writes, but cannot make a linearizable read', async () => {
    const leader = await cluster.leader();
    const follower = cluster.members.find((member) => member !== leader)!;
    await cluster.cut(follower, { oneWay: true, silent: true });
    keelctl(leader, 'put', 'one-way', '1');
    await expect.poll(() => keelctl(follower, 'get', 'one-way', '--consistency=s')).toBe('one-way\n1\n');
    expect(() => keelctl(follower, 'get', 'one-way', '--command-timeout=1s')).toThrow();
    await cluster.heal();
  });

  test.each([
    ['links', false, 400],
    ['disks', true, 100],
  ])('a put waits for the slow %s of all members', async (_what, disk, leastMs) => {
    for (const member of cluster.members) await cluster.slow(member, { byMs: 100, disk });
    const began = performance.now();
    await cluster.client.put('slow', '1');
    expect(performance.now() - began).toBeGreaterThanOrEqual(leastMs);
    await cluster.heal();
  });

  test('leader() finds a leader behind slow links', async () => {
    for (const member of cluster.members) await cluster.slow(member, { byMs: 130 });
    await cluster.slow(await cluster.leader(), { byMs: 400 });
    expect(cluster.members).toContain(await cluster.leader());
    await cluster.heal();
  });

  test.each([1600, 60_000])('restart() returns beside a follower whose links take %i ms', async (byMs) => {
    const leader = await cluster.leader();
    const [slow, other] = cluster.members.filter((member) => member !== leader);
    await cluster.slow(slow!, { byMs });
    await other!.restart();
    await using client = new KeelClient({ endpoints: other!.endpoint });
    expect((await client.get('none', { timeoutMs: 60_000 })).count).toBe(0);
    await cluster.heal();
  });

  test('restart() of a member whose links are too slow to connect returns when it listens', async () => {
    const leader = await cluster.leader();
    const slow = cluster.members.find((member) => member !== leader)!;
    await cluster.slow(slow, { byMs: 3000 });
    await slow.restart();
    await cluster.heal();
    expect(await answers(slow)).toBe(true);
  });

  test('heal() ends a delay that is in progress, and resumes no member', pausing, async () => {
    const leader = await cluster.leader();
    const paused = cluster.members.find((member) => member !== leader)!;
    await using client = new KeelClient({ endpoints: leader.endpoint });
    await paused.pause();
    await cluster.slow(leader, { byMs: 60_000, disk: true });
    await expect(client.put('stuck', '1', { timeoutMs: 300 })).rejects.toThrow();
    await cluster.heal();
    await client.put('stuck', '2');
    await expect(fetch(`${paused.endpoint}/version`, { signal: AbortSignal.timeout(300) })).rejects.toThrow();
    await paused.resume();
  });

  test('a fault with wrong arguments is refused with the reason', async () => {
    const member = cluster.members[0]!;
    await expect(cluster.slow(member, { byMs: -1 })).rejects.toThrow('from 1 to 60000');
    await expect(cluster.slow(member, { by: 5 } as never)).rejects.toThrow('byMs');
    await expect(cluster.cut(member, { oneway: true } as never)).rejects.toThrow('oneWay');
    await expect(cluster.cut(member, cluster.leader() as never)).rejects.toThrow('members of this cluster');
  });

  test('a paused leader is replaced, and has the missed writes after resume()', pausing, async () => {
    const old = await cluster.leader();
    await old.pause();
    const leader = await cluster.leader();
    expect(leader).not.toBe(old);
    keelctl(leader, 'put', 'paused', '1');
    await old.resume();
    expect(keelctl(old, 'get', 'paused')).toBe('paused\n1\n');
  });

  test('members that were all killed restart one after the other, although the first has no quorum', async () => {
    await cluster.client.put('kept', '1');
    await Promise.all(cluster.members.map((member) => member.kill()));
    for (const member of cluster.members) await member.restart();
    expect((await cluster.client.get('kept')).count).toBe(1);
  });
});
