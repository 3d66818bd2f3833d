// @module-tag extended
import { execFile, spawn } from 'node:child_process';
import { lookupService } from 'node:dns/promises';
import { once } from 'node:events';
import { Agent, createServer, get } from 'node:http';
import http2 from 'node:http2';
import type { AddressInfo, Server } from 'node:net';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { Worker } from 'node:worker_threads';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { simulate } from '../../../src/sim/index.js';
import { REPO_ROOT } from '../../support/programs/binaries.js';
import { messageOf } from '../support/outcomes.js';

const server = createServer((_, response) => response.end('ok'));
const h2Server = http2.createServer((_, response) => response.end('ok'));
const agent = new Agent({ keepAlive: true });
const ECHO =
  "const { parentPort } = require('node:worker_threads'); parentPort.on('message', () => parentPort.postMessage(0))";
let worker: Worker;
let onMessage = (_: unknown) => {};

const urlOf = (target: Server) => `http://127.0.0.1:${(target.address() as AddressInfo).port}`;
const ignore = () => {};
const pooledGet = () => new Promise((done) => get(urlOf(server), { agent }, (response) => done(text(response))));
const pooledFetch = async () => (await fetch(urlOf(server))).text();

beforeAll(async () => {
  await Promise.all([server, h2Server].map((target) => once(target.listen(0, '127.0.0.1'), 'listening')));
  worker = new Worker(ECHO, { eval: true }).on('message', (message) => onMessage(message));
  await Promise.all([pooledGet(), pooledFetch()]);
});
afterAll(async () => {
  server.close().closeAllConnections();
  h2Server.close();
  await worker.terminate();
});

/** The real event may come before or after the end of this run. */
const runService = (step: () => unknown) =>
  simulate(async (sim) => {
    void sim.process('a', async ({ client }) => {
      await step();
      for (; ; await sleep(500)) await client.put('key', '');
    });
    await sleep(10_000);
    return (await sim.client.get('key')).count;
  });

test.each<[string, string, () => unknown]>([
  ['fetch on a pooled socket', 'response', () => pooledFetch()],
  ['http.get on a pooled socket', 'response', () => pooledGet()],
  ['execFile', 'child process', () => promisify(execFile)(process.execPath, ['-v'])],
  ['the exit of a child', 'child process', () => once(spawn(process.execPath, ['-v']), 'exit')],
  ['a new worker', 'worker', () => once(new Worker('', { eval: true }), 'exit')],
  ['a look-up', 'native call', () => lookupService('127.0.0.1', 80)],
  [
    'a worker that was started before the run',
    'worker',
    () =>
      new Promise((done) => {
        onMessage = done;
        worker.postMessage(0);
      }),
  ],
  [
    'HTTP/2',
    'response',
    () => {
      const session = http2.connect(urlOf(h2Server));
      return once(session.request().resume(), 'response').finally(() => session.close());
    },
  ],
])('a process that waits for %s fails the run with its line', async (_, kind, step) => {
  expect(await messageOf(runService(step))).toMatch(
    new RegExp(`a (still waits|has waited) for a real ${kind}, which it started at \\S*real-waits.test.ts:\\d+`),
  );
});

test.each<[string, () => unknown]>([
  ['a fetch', () => fetch(urlOf(server)).catch(ignore)],
  ['a child process', () => execFile(process.execPath, ['-v'], ignore)],
  ['a worker', () => new Worker('', { eval: true }).on('exit', ignore)],
  ['a message to a worker', () => worker.postMessage(0)],
])('%s for which nobody waits fails nothing', async (_, start) => {
  expect((await runService(() => void start())).value).toBe(1);
});

test('a stand-in for fetch is real only if it passes the request on', async () => {
  const realFetch = fetch;
  onTestFinished(() => void vi.unstubAllGlobals());
  vi.stubGlobal('fetch', (url: string) => sleep(url === 'slow' ? 60_000 : 1).then(() => realFetch(url)));
  await runService(() => fetch('slow'));
  expect(await messageOf(runService(() => fetch(urlOf(server))))).toContain('for a real response');
});

test('a process that a real timer wakes after its run cannot end the test runner', async () => {
  const program = `
    import { simulate } from '${pathToFileURL(REPO_ROOT)}/dist/sim/index.js';
    const copied = setTimeout;
    let isOver = false;
    const poll = () => (isOver ? process.exit(3) : void copied(poll, 10));
    await simulate((sim) => sim.process('a', poll), undefined, { allowRealWaits: true });
    isOver = true;
    process.once('beforeExit', () => console.log('alive'));`;
  expect((await promisify(execFile)(process.execPath, ['--input-type=module', '-e', program])).stdout).toBe('alive\n');
});
