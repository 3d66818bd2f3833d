import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import fc from 'fast-check';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { RealEnv } from '../../../../src/base/env/real-env.js';
import type { IoCallback, KvStore } from '../../../../src/base/util/interfaces/env.js';
import { nullLogger } from '../../../../src/base/util/interfaces/log.js';
import { until } from '../../../support/time/until.js';
import { needsSystem } from '../../../support/vitest/systems.js';

let root: string;
let env: RealEnv;
let path: string;
const outcomeOf = (call: (cb: IoCallback) => void): Promise<Error | null> => new Promise(call);

beforeEach(() => {
  root = fs.realpathSync(fs.mkdtempSync(join(tmpdir(), 'keel-end-')));
  path = join(root, 'file');
  env = new RealEnv({ guardsPaths: true });
});

afterEach(async () => {
  await promisify(env.close).call(env);
  fs.rmSync(root, { recursive: true });
});

/** Opens a file as the log does: it has its full length from the beginning. */
function openPinned({ disk } = env) {
  fs.writeFileSync(path, Buffer.alloc(1000));
  const file = disk.open(path, { create: false });
  file.pinContent?.(0);
  let size = 0;
  const append = (chunks: Buffer[], how: 'sync' | 'flushed' = 'sync') => {
    file.write(size, chunks);
    size += Buffer.concat(chunks).length;
    return outcomeOf((cb) => file[how](cb));
  };
  return { append, close: () => outcomeOf((cb) => file.close(cb)) };
}

describe('a file whose content is pinned', needsSystem('posix'), () => {
  test('fails its next sync exactly if a copy has taken bytes away, whether they were synced or not', async () => {
    const chunk = fc.array(fc.constantFrom(0, 0, 7), { maxLength: 50 }).map((bytes) => Buffer.from(bytes));
    const write = fc.tuple(fc.array(chunk, { maxLength: 3 }), fc.constantFrom('sync', 'flushed'));
    const writes = fc.array(write, { maxLength: 2 });
    const property = fc.asyncProperty(writes, writes, fc.boolean(), async (before, after, lossyDisk) => {
      const own = new RealEnv({ guardsPaths: true, lossyDisk, log: nullLogger });
      const { append, close } = openPinned(own);
      for (const [chunks, how] of before) expect(await append(chunks, how)).toBeNull();
      const copy = fs.readFileSync(path);
      for (const [chunks, how] of after) expect(await append(chunks, how)).toBeNull();
      const isOld = !copy.equals(fs.readFileSync(path));
      fs.writeFileSync(path, copy);
      const failure = await append([Buffer.from('next')]);
      await close();
      await promisify(own.close).call(own);
      expect([failure !== null, own.disk.guard.loss !== null]).toEqual([isOld, isOld]);
    });
    await fc.assert(property, { numRuns: 30 });
  });

  test('fails a sync during which a copy takes its write away', async () => {
    const { append, close } = openPinned();
    await append([Buffer.from('old')]);
    const copy = fs.readFileSync(path);
    env.disk.delaySyncs(600_000);
    const synced = append([Buffer.from('new')]);
    await until(() => fs.readFileSync(path).includes('new'));
    fs.writeFileSync(path, copy);
    env.disk.delaySyncs(0);
    expect((await synced)?.message).toContain(`${path} was overwritten`);
    await close();
  });
});

test("a store notices the gap that LevelDB's next edit leaves in an old MANIFEST", needsSystem('posix'), async () => {
  const dir = join(root, 'db');
  const store = (await promisify(env.stores.open).call(env.stores, dir, { create: true })) as KvStore;
  const manifest = join(dir, fs.readFileSync(join(dir, 'CURRENT'), 'latin1').trim());
  // The file is then as if an edit had been taken away before the member saw it, and LevelDB had appended another.
  fs.appendFileSync(manifest, Buffer.concat([Buffer.alloc(40), fs.readFileSync(manifest)]));
  env.disk.guard.tick(0);
  await until(() => env.disk.guard.loss !== null);
  expect(env.disk.guard.loss?.message).toContain(`${manifest} was overwritten`);
  await outcomeOf((cb) => store.close(cb));
});
