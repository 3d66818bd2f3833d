// @module-tag extended
/** Each trick does in a new process what src/base/README.md says, and not when it is turned off. */
import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import type { Trick } from '../../../src/base/util/runtime/tricks.js';
import { skipFor } from '../../support/vitest/tiers.js';

const built = (file: string): string => JSON.stringify(pathToFileURL(resolve(file)).href);

/** @returns what the program prints with the trick, and without it */
function onAndOff(trick: Trick, program: string): Promise<string[]> {
  return Promise.all(
    ['', trick].map(async (off) => {
      const cwd = mkdtempSync(join(tmpdir(), 'keel-tricks-'));
      onTestFinished(() => rmSync(cwd, { recursive: true, force: true }));
      const options = { cwd, env: { ...process.env, KEEL_TRICKS_OFF: off } };
      const run = promisify(execFile)(process.execPath, ['--input-type=module', '-e', program], options);
      const { stdout, stderr } = await run;
      // V8 reports an unknown flag there, and goes on.
      expect(stderr).toBe('');
      return stdout.trim();
    }),
  );
}

test('the trick heap-growth makes V8 set a higher limit for the next full collection', async () => {
  const program = `import { setFlagsFromString } from 'node:v8';
     import { runInNewContext } from 'node:vm';
     import { growHeapFreely } from ${built('dist/tools/v8/heap-flags.js')};
     growHeapFreely(() => 96 << 20);
     globalThis.kept = new Array(2 << 20).fill(0);
     setFlagsFromString('--trace-gc-verbose');
     setFlagsFromString('--expose-gc');
     runInNewContext('gc')();`;
  const [on, off] = (await onAndOff('heap-growth', program)).map((trace) => {
    const [, size, limit] = /old size: (\d+) KB, new limit: (\d+) KB/.exec(trace) ?? [];
    return Number(limit) / Number(size);
  });
  expect(on).toBeGreaterThan(off! + 0.5);
});

test('the trick heap-growth allows no more garbage than it is given now, also right after the heap has grown', async () => {
  const program = `import { setFlagsFromString } from 'node:v8';
     import { runInNewContext } from 'node:vm';
     import { growHeapFreely, keepYoungGenerationSmall } from ${built('dist/tools/v8/heap-flags.js')};
     keepYoungGenerationSmall(8 << 20);
     let allowed = 500 << 20;
     growHeapFreely(() => allowed);
     globalThis.kept = [];
     for (let turn = 0; turn < 200; turn++) {
       if (turn === 100) allowed = 48 << 20;
       kept.push(Array.from({ length: 5000 }, (_, i) => ({ i })));
       globalThis.garbage = new Array(10_000).fill(turn);
       await new Promise(setImmediate);
     }
     setFlagsFromString('--trace-gc-verbose');
     setFlagsFromString('--expose-gc');
     runInNewContext('gc')();`;
  const [trace] = await onAndOff('heap-growth', program);
  const [, sizeKiB, limitKiB] = /old size: (\d+) KB, new limit: (\d+) KB/.exec(trace!) ?? [];
  // V8 adds the size of the young generation to the limit.
  expect((Number(limitKiB) - Number(sizeKiB)) / 1024).toBeLessThan(48 + 20);
});

test('the trick small-young keeps the young generation of a member from growing to its limit', async () => {
  const program = `import { getHeapSpaceStatistics } from 'node:v8';
     import { keepYoungGenerationSmall } from ${built('dist/tools/v8/heap-flags.js')};
     keepYoungGenerationSmall(8 << 20);
     const kept = [];
     let most = 0;
     for (let turn = 0; turn < 400; turn++) {
       kept.push(Array.from({ length: 5000 }, (_, i) => ({ i })));
       await new Promise(setImmediate);
       most = Math.max(most, getHeapSpaceStatistics().find((space) => space.space_name === 'new_space').space_size);
     }
     console.log(most <= 20 << 20);`;
  expect(await onAndOff('small-young', program)).toEqual(['true', 'false']);
});

test('the trick small-young lets the young generation grow further only while collections come in quick succession', async () => {
  const program = (msPerTurn: number) => `import { getHeapSpaceStatistics } from 'node:v8';
     import { keepYoungGenerationSmall } from ${built('dist/tools/v8/heap-flags.js')};
     let now = 0;
     performance.now = () => now;
     keepYoungGenerationSmall(32 << 20);
     const kept = [];
     let most = 0;
     for (let turn = 0; turn < 700; turn++) {
       kept[turn % 100] = Array.from({ length: 5000 }, (_, i) => ({ i }));
       now += ${msPerTurn};
       await new Promise(setImmediate);
       most = Math.max(most, getHeapSpaceStatistics().find((space) => space.space_name === 'new_space').space_size);
     }
     console.log(most > 20 << 20);`;
  expect(await onAndOff('small-young', program(1))).toEqual(['true', 'true']);
  expect(await onAndOff('small-young', program(1000))).toEqual(['false', 'true']);
});

test('the trick buffer-gc makes V8 begin to mark the heap after a few MiB of old buffers', async () => {
  const program = `import { constants, PerformanceObserver } from 'node:perf_hooks';
     import { collectBuffers } from ${built('dist/tools/v8/buffer-gc.js')};
     let hasBegun = false;
     new PerformanceObserver((list) => {
       hasBegun ||= list.getEntries().some(({ detail }) => detail.kind === constants.NODE_PERFORMANCE_GC_INCREMENTAL);
     }).observe({ entryTypes: ['gc'] });
     // Each step is one look of the trick, however slow the machine is.
     let look = null;
     globalThis.setTimeout = (fn) => ((look = fn), { unref() {} });
     collectBuffers(() => ({ garbageBytes: 3 << 20, budget: 0 }));
     const kept = [];
     for (let step = 0; step < 3; step++) {
       kept.push(Buffer.alloc(2 << 20));
       look?.();
     }
     for (let turn = 0; turn < 10; turn++) await new Promise(setImmediate);
     console.log(hasBegun);`;
  expect(await onAndOff('buffer-gc', program)).toEqual(['true', 'false']);
});

test('the trick buffer-gc collects a few MiB of old garbage after some seconds, and leaves a clean heap alone', async () => {
  const program = `import { constants, PerformanceObserver } from 'node:perf_hooks';
     import { runInNewContext } from 'node:vm';
     import { setFlagsFromString } from 'node:v8';
     import { collectBuffers } from ${built('dist/tools/v8/buffer-gc.js')};
     let hasBegun = false;
     new PerformanceObserver((list) => {
       hasBegun ||= list.getEntries().some(({ detail }) => detail.kind === constants.NODE_PERFORMANCE_GC_INCREMENTAL);
     }).observe({ entryTypes: ['gc'] });
     let look = null;
     let now = 0;
     globalThis.setTimeout = (fn) => ((look = fn), { unref() {} });
     performance.now = () => now;
     collectBuffers(() => ({ garbageBytes: 48 << 20, budget: 0 }));
     setFlagsFromString('--expose-gc');
     const collect = runInNewContext('gc');
     const beginsWithin = async (seconds) => {
       collect({ type: 'minor' });
       for (let second = 0; second < seconds; second++) {
         now += 1000;
         look?.();
         for (let turn = 0; turn < 5; turn++) await new Promise(setImmediate);
       }
       return hasBegun;
     };
     const whileClean = await beginsWithin(60);
     globalThis.kept = Buffer.alloc(4 << 20);
     console.log(whileClean, await beginsWithin(40));`;
  expect(await onAndOff('buffer-gc', program)).toEqual(['false true', 'false false']);
});

test('the trick buffer-gc frees young objects that have outgrown the room for garbage in a budget', async () => {
  const program = `import { getHeapSpaceStatistics } from 'node:v8';
     import { collectBuffers } from ${built('dist/tools/v8/buffer-gc.js')};
     const youngBytes = () => getHeapSpaceStatistics().find((space) => space.space_name === 'new_space').space_used_size;
     let look = null;
     globalThis.setTimeout = (fn) => ((look = fn), { unref() {} });
     collectBuffers(() => ({ garbageBytes: 1 << 20, budget: 1 << 20 }));
     const kept = [];
     while (youngBytes() < 9 << 20) kept.push(JSON.parse('[{}, {}, {}, {}]'));
     kept.length = 0;
     look?.();
     console.log(youngBytes() < 1 << 20);`;
  expect(await onAndOff('buffer-gc', program)).toEqual(['true', 'false']);
});

const OPEN_STORE = `import * as fs from 'node:fs';
  import { promisify } from 'node:util';
  import { LevelStores } from ${built('dist/base/env/disk/level-store.js')};
  const stores = new LevelStores();
  const open = () => promisify(stores.open).call(stores, process.cwd() + '/db', { create: true });
  const close = (store) => new Promise((done) => store.close(done));
  let store = await open();
  const batch = store.newBatch();
  batch.put(Buffer.from('a'), Buffer.from('1'));
  await promisify(batch.write).call(batch, { sync: false });
  await close(store);
  // Turns LevelDB's log into a table.
  store = await open();`;

const onLinux = skipFor(process.platform !== 'linux' && 'needs /proc');

test('the trick level-maps keeps LevelDB from mapping a table', onLinux, async () => {
  const program = `${OPEN_STORE}
     await promisify(store.getMany).call(store, [Buffer.from('a')]);
     console.log(fs.readFileSync('/proc/self/maps', 'latin1').includes(process.cwd() + '/db/'));
     await close(store);`;
  expect(await onAndOff('level-maps', program)).toEqual(['false', 'true']);
});

test('the trick level-check refuses a damaged table before LevelDB reads it', async () => {
  const program = `${OPEN_STORE}
     await close(store);
     fs.writeFileSync('db/' + fs.readdirSync('db').find((name) => name.endsWith('.ldb')), 'x', { flag: 'r+' });
     console.log(await open().then(close).then(() => 'opened', (err) => err.code));`;
  expect(await onAndOff('level-check', program)).toEqual(['ERR_CORRUPT', 'opened']);
});

test('the trick level-fd keeps LevelDB in its own directory when another takes its path', onLinux, async () => {
  const program = `import * as fs from 'node:fs';
     import { promisify } from 'node:util';
     import { RealEnv } from ${built('dist/base/env/real-env.js')};
     const { stores } = new RealEnv({ guardsPaths: true });
     const store = await promisify(stores.open).call(stores, process.cwd() + '/db', { create: true });
     fs.renameSync('db', 'aside');
     fs.mkdirSync('db');
     await new Promise((done) => store.compactRange(Buffer.from('a'), Buffer.from('b'), done));
     await new Promise((done) => store.close(done));
     console.log(fs.readdirSync('db').length > 0);`;
  expect(await onAndOff('level-fd', program)).toEqual(['false', 'true']);
});

test('a store opens with and without the trick level-fd where /proc cannot be read', onLinux, async () => {
  const program = `import fs from 'node:fs';
     import { syncBuiltinESMExports } from 'node:module';
     import { promisify } from 'node:util';
     import { RealEnv } from ${built('dist/base/env/real-env.js')};
     for (const name of ['openSync', 'statSync']) {
       const real = fs[name];
       fs[name] = (path, ...rest) => real(String(path).replace(/^.proc/, '/absent'), ...rest);
     }
     syncBuiltinESMExports();
     const { stores } = new RealEnv({ guardsPaths: true });
     const store = await promisify(stores.open).call(stores, process.cwd() + '/db', { create: true });
     await new Promise((done) => store.close(done));
     console.log('opened');`;
  expect(await onAndOff('level-fd', program)).toEqual(['opened', 'opened']);
});

test("the trick own-dns does without dns.lookup in Keel's programs, but not in a pod of keel kube", async () => {
  const program = `import dns from 'node:dns';
     import { Names } from ${built('dist/base/dns/name-lookup.js')};
     import { useOwnResolver } from ${built('dist/base/dns/own-resolver.js')};
     dns.lookup = (host, options, cb) => cb(null, [{ address: '127.0.0.9', family: 4 }]);
     const asksNode = async () => (await new Names().lookup('localhost')).includes('127.0.0.9');
     useOwnResolver(Names);
     const outside = await asksNode();
     process.env.KEEL_POD_IP = '127.244.0.5';
     console.log(outside, await asksNode());`;
  expect(await onAndOff('own-dns', program)).toEqual(['false true', 'true true']);
});

test('the trick pod-net preloads its file into Node programs', async () => {
  const program = `import { withPodNet } from ${built('dist/kube/node/process/network/pod-net.js')};
     console.log('NODE_OPTIONS' in withPodNet({}, { pod: { metadata: { name: 'a' }, spec: {} }, podIp: '127.0.0.2' }));`;
  expect(await onAndOff('pod-net', program)).toEqual(['true', 'false']);
});

test('the trick wasm-crc makes a module that V8 accepts, and gives the same checksum', async () => {
  const program = `import { crc32c } from ${built('dist/base/util/bytes/crc32c.js')};
     let instances = 0;
     WebAssembly.Instance = class extends WebAssembly.Instance { counted = instances++; };
     console.log(crc32c(Buffer.alloc(4096)).toString(16), instances);`;
  expect(await onAndOff('wasm-crc', program)).toEqual(['98f94189 1', '98f94189 0']);
});
