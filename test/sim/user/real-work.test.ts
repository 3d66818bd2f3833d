// @module-tag extended
import { execFileSync } from 'node:child_process';
import { generateKeyPair, pbkdf2, scrypt } from 'node:crypto';
import { lookup } from 'node:dns/promises';
import fs from 'node:fs';
import { appendFile, cp, open, opendir, readFile, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buffer, text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { brotliCompress, createGunzip, createGzip, gunzip, gzip } from 'node:zlib';
import { afterAll, describe, expect, onTestFinished, test } from 'vitest';
import type { Fault, Simulation } from '../../../src/sim/index.js';
import { checkUnderFaults, simulate } from '../../../src/sim/index.js';
import { skipFor } from '../../support/vitest/tiers.js';
import { messageOf } from '../support/outcomes.js';

const dir = fs.mkdtempSync(join(tmpdir(), 'keel-sim-work-'));
afterAll(() => fs.rmSync(dir, { recursive: true, force: true }));
const file = join(dir, 'data', 'file');
fs.mkdirSync(join(dir, 'data'));
fs.writeFileSync(file, 'x'.repeat(100_000));
const copied = { readFile: promisify(fs.readFile), stat: promisify(fs.stat), scrypt: promisify(scrypt) };
const codeOf = (error: { code: string }) => error.code;

describe.each<[string, () => Promise<unknown>]>([
  ['readFile', () => readFile(file, 'utf8')],
  ['a copied readFile with a callback', () => copied.readFile(file, 'utf8')],
  ['a missing file', () => readFile(join(dir, 'missing')).catch(codeOf)],
  ['an invalid argument', () => copied.stat(null as never).catch(() => readFile(file, 'utf8'))],
  ['two stats at once', () => Promise.all([file, dir].map(async (path) => (await copied.stat(path)).isFile()))],
  ['a FileHandle', () => open(file).then((handle) => handle.readFile('utf8').finally(() => handle.close()))],
  ['a copy of a directory', () => cp(join(dir, 'data'), join(dir, 'copy'), { recursive: true })],
  ['a stream through gzip', () => text(fs.createReadStream(file).pipe(createGzip()).pipe(createGunzip()))],
  ['the look-up of localhost', () => lookup('localhost')],
  ['gzip', () => promisify(gzip)('text')],
  ['brotli', () => promisify(brotliCompress)('text')],
  ['damaged gzip data', () => promisify(gunzip)('text').catch(codeOf)],
  ['a CompressionStream', () => buffer(new Response('text').body!.pipeThrough(new CompressionStream('gzip')) as never)],
  ['a copied scrypt', () => copied.scrypt('secret', 'salt', 16)],
  ['generateKeyPair', async () => (await promisify(generateKeyPair)('ec', { namedCurve: 'P-256' })).publicKey.type],
  ['crypto.subtle', async () => Buffer.from(await crypto.subtle.digest('SHA-256', Buffer.alloc(9)))],
  [
    'opendir',
    async () => {
      const names: string[] = [];
      for await (const { name } of await opendir(join(dir, 'data'))) names.push(name);
      return names;
    },
  ],
])('%s', (_, work) => {
  const run = async (...faults: Fault[]) => {
    const ends: unknown[] = [];
    const program = (sim: Simulation) =>
      sim.process('a', async ({ restarts }) => {
        const before = performance.now();
        ends.push({ result: await work(), restarts, ms: Math.round(performance.now() - before) });
      });
    await simulate(program, { faults });
    return ends;
  };

  test('gives its real result in no virtual time, after a pause, and never after a crash', async () => {
    const result = await work();
    expect(await run()).toEqual([{ result, restarts: 0, ms: 0 }]);
    expect(await run({ kind: 'pause', step: 1, forMs: 500 })).toEqual([{ result, restarts: 0, ms: 500 }]);
    expect(await run({ kind: 'crash', step: 1 })).toEqual([{ result, restarts: 1, ms: 0 }]);
  });
});

test('results arrive in the order in which their work began', async () => {
  const order: string[] = [];
  await simulate((sim) =>
    Promise.all([
      sim.process('a', () => promisify(pbkdf2)('', '', 100_000, 8, 'sha256').then(() => order.push('slow'))),
      sim.process('b', () =>
        Promise.all([
          copied.scrypt('', '', 8).then(() => order.push('medium')),
          stat(file).then(() => order.push('fast')),
        ]),
      ),
    ]),
  );
  expect(order).toEqual(['slow', 'medium', 'fast']);
});

test('import() takes no virtual time under Vitest', async () => {
  const path = join(dir, 'module.mjs');
  fs.writeFileSync(path, 'export default 7');
  const { value } = await simulate((sim) =>
    sim.process('a', async () => [performance.now(), (await import(path)).default, performance.now()]),
  );
  expect(value).toEqual([value[0], 7, value[0]]);
});

test('an endless loop of work neither stops the clock nor delays other work, and ends with its run', async () => {
  const log = join(dir, 'loop');
  const { value } = await simulate((sim) =>
    sim.process('a', async () => {
      void (async () => {
        for (;;) await appendFile(log, 'x');
      })();
      await sleep(5000);
      return [performance.now(), await stat(file).then(() => performance.now())];
    }),
  );
  expect(value[1]).toBe(value[0]);
  const { size } = fs.statSync(log);
  await sleep(50);
  expect(fs.statSync(log).size).toBe(size);
});

test('a log stream that all runs share loses no line in a crash', async () => {
  const path = join(dir, 'log');
  const log = fs.createWriteStream('', { fd: fs.openSync(path, 'w') });
  let lines = 0;
  const program = (sim: Simulation) =>
    sim.process('a', async ({ client }) => {
      await client.get('key');
      for (let i = 0; i < 3; i++, lines++) log.write('\n');
      await client.get('key');
    });
  await checkUnderFaults(program, { seed: 1, runs: 10, kinds: ['crash'] });
  await new Promise((done) => log.end(done));
  expect(fs.statSync(path).size).toBe(lines);
});

test('a search finds a pause between the read and the write of a file, and that failure replays', async () => {
  const path = join(dir, 'counter');
  const program = async (sim: Simulation) => {
    await writeFile(path, '0');
    const increment = async () => writeFile(path, String(Number(await readFile(path)) + 1));
    let done = 0;
    const count = (name: string) =>
      sim.process(name, ({ client }) => client.withLock('lock', () => increment().then(() => done++)).catch(() => {}));
    await Promise.all(['a', 'b'].map(count));
    expect(Number(await readFile(path)), 'an increment is lost').toBe(done);
  };
  const message = await messageOf(checkUnderFaults(program, { seed: 1, kinds: ['pause'] }));
  expect(message).toMatch(/^AssertionError: an increment is lost.*paused.*real-work.test.ts/s);
  const replay = JSON.parse(/replay: (.*)/.exec(message)![1]!);
  expect(await messageOf(checkUnderFaults(program, { replay }))).toContain('an increment is lost');
});

test(
  'work that never ends fails the run with its line',
  skipFor(process.platform === 'win32' && 'it needs a FIFO'),
  async () => {
    const fifo = join(dir, 'fifo');
    execFileSync('mkfifo', [fifo]);
    onTestFinished(() => fs.writeFileSync(fifo, ''));
    const program = (sim: Simulation) => Promise.race([sim.process('a', () => copied.readFile(fifo)), sleep(100)]);
    expect(await messageOf(simulate(program))).toMatch(/a still waits .*real-work.test.ts:\d+.*30 real seconds/);
  },
);

test.each([
  ['a promise', () => readFile(file)],
  ['a queue of writes', () => appendFile(join(dir, 'log'), 'a').then(() => appendFile(join(dir, 'log'), 'b'))],
])('a run ends although a process has crashed while the others share %s of it', async (_name, work) => {
  const run = async (sim: Simulation) => {
    let shared: Promise<unknown> | undefined;
    await sim.process('a', async ({ client }) => {
      await (shared ??= work());
      await client.put('done', 'yes');
    });
  };
  const { struck } = await simulate(
    run,
    { faults: [{ kind: 'crash', process: 'a', step: 1 }] },
    { timeLimitMs: 10_000 },
  );
  expect(struck).toHaveLength(1);
});
