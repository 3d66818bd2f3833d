// @module-tag extended
/** How jetcd and kube-apiserver react to `keelctl limit`. test/store/rpc/client-limits.test.ts has clientv3 and etcd3. */
import { spawn } from 'node:child_process';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { expect, onTestFinished, test } from 'vitest';
import { cacheFolder, inJava, isAtHand, PROGRAMS } from '../../suites/clients/programs.js';
import { runKeelctl } from '../../support/programs/ctl.js';
import { Cluster } from '../../support/servers/cluster.js';
import { ApiServer } from '../../support/servers/kube-apiserver.js';
import { needs, skipFor } from '../../support/vitest/tiers.js';

const POLL = { timeout: 120_000, interval: 200 };
const TIMEOUT_MS = 400_000;
const REFUSED = 'etcdserver: too many requests';
const hasJetcd = PROGRAMS.some((program) => program.name === 'java' && isAtHand(program, cacheFolder()));

/** @returns the member's endpoint, and a function that runs keelctl on it and returns what it has printed */
async function startMember(...flags: string[]) {
  const cluster = await Cluster.start({ kind: 'keel', size: 1, flags: ['--bcrypt-cost=4'] });
  onTestFinished(() => cluster.dispose());
  const endpoint = cluster.endpoints[0]!;
  const ctl = async (command: string): Promise<string> => {
    const args = ['--endpoints', endpoint, '--command-timeout=30s', ...flags, ...command.split(' ')];
    const { code, out, err } = await runKeelctl({ args });
    expect(code, err).toBe(0);
    return out;
  };
  return { endpoint, ctl };
}

/** Starts test/suites/clients/java/Limits.java. */
function startJetcd(endpoint: string, user: string) {
  const [program, ...args] = inJava(join(cacheFolder(), 'java'), 'Limits');
  const child = spawn(program, [...args, `http://${endpoint}`, user], { stdio: ['pipe', 'pipe', 'ignore'] });
  onTestFinished(() => void child.kill('SIGKILL'));
  const lines: string[] = [];
  createInterface(child.stdout).on('line', (line) => lines.push(line));
  const resultOf = async (subject: string): Promise<string> => {
    const find = () => lines.findIndex((line) => line.startsWith(`${subject}: `));
    await expect.poll(find, { ...POLL, message: subject }).not.toBe(-1);
    return lines.splice(find(), 1)[0]!.slice(subject.length + 2);
  };
  const run = (command: string): Promise<string> => {
    child.stdin.write(`${command}\n`);
    return resultOf(command);
  };
  return { run, resultOf };
}

test('jetcd opens all its watches under a limit, gives back what it holds when it is cut off, and goes on afterwards', {
  ...skipFor(!hasJetcd && 'npm run suite -- clients installs jetcd'),
  timeout: TIMEOUT_MS,
}, async () => {
  const { endpoint, ctl } = await startMember('--user=root:root');
  for (const user of ['root', 'ann']) {
    await ctl(`user add ${user}:${user}`);
    await ctl(`user grant-role ${user} root`);
  }
  await ctl('auth enable');
  const { run, resultOf } = startJetcd(endpoint, 'ann');
  for (const command of ['grant a', 'grant b', 'lock a']) expect(await run(command)).toBe('ok');
  const waiting = run('lock b');
  await expect.poll(() => ctl('get lock/ --prefix --keys-only'), POLL).toMatch(/lock\/[\s\S]*lock\//);

  await ctl('limit set user:ann=3');
  const keys = Array.from({ length: 10 }, (_, i) => `k${i}`);
  expect(await Promise.all(keys.map((key) => run(`watch ${key}`)))).toEqual(keys.map(() => 'ok'));
  await ctl('put k9 v');
  await resultOf('event k9');

  await ctl('limit set user:ann=0');
  for (const result of [waiting, run('put a'), run('get a'), resultOf('error k9')])
    expect(await result).toContain(REFUSED);
  await resultOf('closed k9');
  for (const command of ['renew a', 'unlock a', 'revoke a']) expect(await run(command)).toBe('ok');
  await expect.poll(() => ctl('get lock/ --prefix --keys-only'), POLL).toBe('');

  await ctl('limit remove user:ann');
  for (const command of ['lock b', 'watch new', 'put new']) expect(await run(command)).toBe('ok');
  await resultOf('event new');
});

test('kube-apiserver stays alive under a limit, and its watch cache catches up after it was cut off', {
  ...needs('kube-apiserver'),
  timeout: TIMEOUT_MS,
}, async () => {
  const { endpoint, ctl } = await startMember();
  const server = await ApiServer.start([endpoint]);
  onTestFinished(() => server.stop());
  const path = '/api/v1/namespaces/kube-system/configmaps';
  const create = (name: string) => server.call('POST', path, { metadata: { name } });
  const names: string[] = [];
  server.watch(`${path}?watch=1`, names);

  await ctl('limit set address:127.0.0.1=5');
  await expect.poll(async () => (await create('limited')).status, POLL).toBe(201);
  await expect.poll(() => names, POLL).toContain('limited');

  await ctl('limit set address:127.0.0.1=0');
  expect(await create('refused')).toMatchObject({ status: 500, body: { message: REFUSED } });
  for (const probe of ['/livez', '/readyz/etcd', '/readyz/etcd-readiness'])
    await expect.poll(async () => (await server.call('GET', probe)).status, POLL).toBe(200);

  await ctl('limit remove address:127.0.0.1');
  await expect.poll(async () => (await create('afterwards')).status, POLL).toBe(201);
  const cached = async () => JSON.stringify((await server.call('GET', `${path}?resourceVersion=0`)).body);
  await expect.poll(cached, POLL).toContain('afterwards');
  expect(await cached()).not.toContain('refused');
});
