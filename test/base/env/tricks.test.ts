/** Each trick does in a new process what docs/internals/tricks.md says, and not when it is turned off. */
import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import type { Trick } from '../../../src/base/util/tricks.js';
import { skipFor } from '../../support/tiers.js';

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
     import { compactHeap, tuneHeap } from ${built('dist/base/env/heap.js')};
     tuneHeap();
     globalThis.kept = new Array(2 << 20).fill(0);
     setFlagsFromString('--trace-gc-verbose');
     compactHeap();`;
  const [on, off] = (await onAndOff('heap-growth', program)).map((trace) => {
    const [, size, limit] = /old size: (\d+) KB, new limit: (\d+) KB/.exec(trace) ?? [];
    return Number(limit) / Number(size);
  });
  expect(on).toBeGreaterThan(off! + 0.5);
});

test('the trick small-young keeps the young generation of a member from growing to its limit', async () => {
  const program = `import { getHeapSpaceStatistics } from 'node:v8';
     import { tuneHeap } from ${built('dist/base/env/heap.js')};
     tuneHeap('member');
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

const hasSlowCompiler = skipFor(!/^2[02]\./.test(process.versions.node) && 'is for Node 20 and 22');

test('the trick early-compile sets a flag that V8 knows', hasSlowCompiler, async () => {
  const program = `import { syncBuiltinESMExports } from 'node:module';
     import v8 from 'node:v8';
     import { tuneHeap } from ${built('dist/base/env/heap.js')};
     const set = v8.setFlagsFromString;
     const flags = [];
     v8.setFlagsFromString = (flag) => flags.push(flag) && set(flag);
     syncBuiltinESMExports();
     tuneHeap('member');
     console.log(/budget|turbofan/.test(flags.join()));`;
  expect(await onAndOff('early-compile', program)).toEqual(['true', 'false']);
});

test('the trick serial-scavenge sets a flag that V8 knows, on two cores', async () => {
  const program = `import { syncBuiltinESMExports } from 'node:module';
     import os from 'node:os';
     import v8 from 'node:v8';
     import { tuneHeap } from ${built('dist/base/env/heap.js')};
     const set = v8.setFlagsFromString;
     const flags = [];
     v8.setFlagsFromString = (flag) => flags.push(flag) && set(flag);
     os.availableParallelism = () => 2;
     syncBuiltinESMExports();
     tuneHeap();
     console.log(flags.includes('--no-parallel-scavenge'));`;
  expect(await onAndOff('serial-scavenge', program)).toEqual(['true', 'false']);
});

test('the trick idle-gc finds the flags and the gc function of V8', async () => {
  const program = `import { compactHeap, tuneHeap } from ${built('dist/base/env/heap.js')};
     let timers = 0;
     globalThis.setInterval = () => ({ unref: () => timers++ });
     tuneHeap();
     const garbage = new WeakRef({});
     await new Promise(setImmediate);
     compactHeap();
     console.log(timers, garbage.deref());`;
  expect(await onAndOff('idle-gc', program)).toEqual(['2 undefined', '1 undefined']);
});

const OPEN_STORE = `import * as fs from 'node:fs';
  import { promisify } from 'node:util';
  import { LevelStores } from ${built('dist/base/env/level-store.js')};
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

test("the trick own-dns does without dns.lookup in Keel's programs, but not in a pod of keel kube", async () => {
  const program = `import dns from 'node:dns';
     import { Names } from ${built('dist/base/dns/name-lookup.js')};
     import { useOwnResolver } from ${built('dist/base/dns/own-resolver.js')};
     dns.lookup = (host, options, cb) => cb(null, [{ address: '127.0.0.9', family: 4 }]);
     const asksNode = async () => (await new Names().lookup('localhost')).includes('127.0.0.9');
     useOwnResolver();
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
  const program = `import { crc32c } from ${built('dist/base/util/crc32c.js')};
     let instances = 0;
     WebAssembly.Instance = class extends WebAssembly.Instance { counted = instances++; };
     console.log(crc32c(Buffer.alloc(4096)).toString(16), instances);`;
  expect(await onAndOff('wasm-crc', program)).toEqual(['98f94189 1', '98f94189 0']);
});
