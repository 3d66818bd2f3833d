// @module-tag extended
/** A member inside another program. Each test is a process of its own, since it looks at the whole process. */
import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { afterAll, describe, expect, test } from 'vitest';
import { REPO_ROOT } from '../../support/programs/binaries.js';
import { needsSystem } from '../../support/vitest/systems.js';

const dir = mkdtempSync(join(tmpdir(), 'keel-guest-'));
afterAll(() => rmSync(dir, { recursive: true }));

const dist = (file: string): URL => pathToFileURL(join(REPO_ROOT, 'dist', file));
const PRELUDE = `
  import fs from 'node:fs';
  import { once } from 'node:events';
  import { setTimeout as sleep } from 'node:timers/promises';
  import { isMainThread, parentPort, Worker } from 'node:worker_threads';
  import { JsonLogger, startMember } from '${dist('index.js')}';
  import { KeelClient } from '${dist('client/index.js')}';
  const maps = () => fs.readFileSync('/proc/self/maps', 'utf8').split('\\n').filter((line) => line.includes('.ldb')).length;
  const start = (dataDir, more) => startMember({
    config: { dataDir, bcryptCost: 4 }, listenPeerUrls: [], listenClientUrls: [], logger: new JsonLogger({ level: 'warn' }), ...more,
  });
  const print = (value) => fs.writeSync(1, JSON.stringify(value));
`;

async function run(program: string): Promise<{ printed: unknown; stderr: string }> {
  const cwd = mkdtempSync(join(dir, 'host-'));
  writeFileSync(join(cwd, 'host.mjs'), PRELUDE + program);
  const { stdout, stderr } = await promisify(execFile)(process.execPath, ['host.mjs'], { cwd });
  return { printed: JSON.parse(stdout), stderr };
}

describe('a member inside a program', needsSystem('linux'), () => {
  test('leaves no map, thread, descriptor, timer, listener, observer, flag or global behind', async () => {
    const { printed } = await run(`
      import { createHook } from 'node:async_hooks';
      import v8 from 'node:v8';
      const timers = new Set();
      createHook({ init: (id, type) => type === 'Timeout' && timers.add(id), destroy: (id) => timers.delete(id) }).enable();
      let observers = 0;
      const { observe, disconnect } = PerformanceObserver.prototype;
      PerformanceObserver.prototype.observe = function (options) { observers++; observe.call(this, options); };
      PerformanceObserver.prototype.disconnect = function () { observers--; disconnect.call(this); };
      const listeners = (emitter) => emitter.eventNames().map((name) => String(name) + emitter.listenerCount(name));
      const state = async () => {
        for (let i = 0; i < 3; i++) await new Promise(setImmediate);
        return {
          maps: maps(),
          threads: process.report.getReport().workers.length,
          files: fs.readdirSync('/proc/self/fd').length,
          timers: timers.size,
          observers,
          listeners: [process, process.stdout, process.stderr].map(listeners),
          flags: v8.cachedDataVersionTag(),
          globals: Reflect.ownKeys(globalThis).map(String),
        };
      };
      // Node keeps a spare descriptor from its first server on.
      const server = (await import('node:net')).createServer().listen(0, '127.0.0.1');
      await once(server, 'listening');
      await once(server.close(), 'close');
      await state();
      const before = await state();
      const ports = { listenClientUrls: ['http://127.0.0.1:0'], listenPeerUrls: ['http://127.0.0.1:0'] };
      const first = await start('a', { ...ports, auditLogPath: 'audit', logger: undefined });
      const second = await start('b');
      const client = new KeelClient({ endpoints: 'local', dialer: first.dialer });
      await client.put('key', 'value', { lease: (await client.lease.grant(60)).id });
      await client.auth.userAdd('alice', 'secret');
      await client.close();
      await first.stop();
      const withOne = maps();
      await second[Symbol.asyncDispose]();
      // Fails after the store was opened.
      await start('a', { auditLogPath: 'audit/x', auditLogRotation: { maxBytes: 1 } }).catch(() => {});
      print({ before, withOne, after: await state() });`);
    const { before, withOne, after } = printed as Record<string, unknown>;
    expect(withOne).toBe(1000);
    expect(after).toEqual(before);
  });

  test('is protected from mapped tables in a worker thread, also after the thread that had the maps has ended', async () => {
    const { printed, stderr } = await run(`
      if (isMainThread) {
        const inThread = async (name) => {
          const worker = new Worker(new URL(import.meta.url), { argv: [name] });
          await once(worker, 'message');
          return worker;
        };
        const first = await inThread('a');
        const seen = [maps()];
        const second = await inThread('b');
        await first.terminate();
        while (maps() < 1000) await sleep(20);
        second.postMessage('stop');
        await once(second, 'exit');
        print([...seen, maps()]);
      } else {
        const keel = await start(process.argv[2]);
        await keel.ready;
        parentPort.postMessage('ready');
        await once(parentPort, 'message');
        await keel.stop();
      }`);
    expect(printed).toEqual([1000, 0]);
    expect(stderr).toContain('a member in another thread has ended');
  });

  test('warns when its file system has no hard links, without which tables are mapped', async () => {
    const { stderr } = await run(`
      fs.linkSync = () => { throw new Error('EPERM: operation not permitted, link'); };
      (await import('node:module')).syncBuiltinESMExports();
      await (await start('a')).stop();
      print(0);`);
    expect(stderr).toContain("the store's tables are mapped into memory");
  });
});
