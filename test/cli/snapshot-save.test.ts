// @module-tag extended
import { spawn } from 'node:child_process';
import { createHash, randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import type { AddressInfo } from 'node:net';
import { connect, createServer } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { KeelClient } from '../../src/client/index.js';
import { useMembers } from '../store/embed/members.js';
import { keelctlProgram, runKeelctl } from '../support/programs/ctl.js';
import { PATIENCE_MS, until } from '../support/time/until.js';
import { needsSystem } from '../support/vitest/systems.js';

const VALUE_BYTES = 1_000_000;

const { path, start } = useMembers();

async function startWithData(): Promise<URL> {
  const member = await start('m1');
  await member.ready;
  await using client = new KeelClient({ endpoints: member.clientUrls[0]!, requestTimeoutMs: PATIENCE_MS });
  await client.put('key', randomBytes(VALUE_BYTES));
  return new URL(member.clientUrls[0]!);
}

/** Forwards connections to a port, and ends each after it has passed half of the value back. @returns its endpoint */
async function breakingProxy(port: number): Promise<string> {
  const server = createServer((client) => {
    const upstream = connect(port, '127.0.0.1');
    client.pipe(upstream).pipe(client);
    upstream.on('data', () => upstream.bytesRead > VALUE_BYTES / 2 && upstream.destroy());
    upstream.on('error', () => {}).on('close', () => client.end());
    client.on('error', () => {}).on('close', () => upstream.destroy());
  });
  onTestFinished(() => void server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

const save = (endpoint: string) =>
  runKeelctl({ args: ['--endpoints', endpoint, '--dial-timeout=60s', 'snapshot', 'save', path('saved.db')] });

const parts = () => readdirSync(path('.')).filter((name) => name.endsWith('.part'));

/** Starts a save whose connection passes nothing until `resume` is called, and waits until it has made its file. */
async function stalledSave(port: string) {
  let resume = (): void => {};
  const resumed = new Promise<void>((resolve) => (resume = resolve));
  const server = createServer(async (client) => {
    client.on('error', () => {});
    await resumed;
    client.pipe(connect(Number(port), '127.0.0.1').on('error', () => {})).pipe(client);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const endpoint = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const args = ['--endpoints', endpoint, '--dial-timeout=60s', 'snapshot', 'save', path('saved.db')];
  const child = spawn(process.execPath, [keelctlProgram, ...args], { stdio: 'ignore' });
  const exit = once(child, 'exit');
  onTestFinished(() => {
    child.kill('SIGKILL');
    server.close();
  });
  await until(() => parts().length > 0);
  return { child, exit, resume };
}

test('a saved snapshot ends with its SHA-256, and only its owner can read it', needsSystem('posix'), async () => {
  expect(await save((await startWithData()).host)).toMatchObject({ code: 0 });
  const file = readFileSync(path('saved.db'));
  expect(file.length).toBeGreaterThan(VALUE_BYTES);
  expect(file.subarray(-32)).toEqual(createHash('sha256').update(file.subarray(0, -32)).digest());
  expect(statSync(path('saved.db')).mode & 0o777).toBe(0o600);
});

test('a snapshot whose connection breaks fails, and leaves the earlier file as it was', async () => {
  const { port } = await startWithData();
  writeFileSync(path('saved.db'), 'the earlier snapshot');
  expect(await save(await breakingProxy(Number(port)))).toMatchObject({ code: 5 });
  expect(readFileSync(path('saved.db'), 'utf8')).toBe('the earlier snapshot');
  expect(parts()).toEqual([]);
});

test('two saves to one name that overlap both succeed, and leave a whole snapshot', async () => {
  const { host, port } = await startWithData();
  const first = await stalledSave(port);
  expect(await save(host)).toMatchObject({ code: 0 });
  first.resume();
  expect(await first.exit).toEqual([0, null]);
  const file = readFileSync(path('saved.db'));
  expect(file.subarray(-32)).toEqual(createHash('sha256').update(file.subarray(0, -32)).digest());
});

test(
  'a stopped save removes its part, and the next save removes that of a killed one',
  needsSystem('posix'),
  async () => {
    const { host, port } = await startWithData();
    const stopped = await stalledSave(port);
    stopped.child.kill('SIGTERM');
    await stopped.exit;
    expect(parts()).toEqual([]);
    const killed = await stalledSave(port);
    killed.child.kill('SIGKILL');
    await killed.exit;
    expect(await save(host)).toMatchObject({ code: 0 });
    expect(parts()).toEqual([]);
  },
);
