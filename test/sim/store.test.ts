// @module-tag extended
import { describe, expect, test } from 'vitest';
import type { KvStore } from '../../src/base/util/interfaces/env.js';
import type { SimLevelOptions } from '../../src/sim/env/store.js';
import { b, storeSuite } from '../base/env/backup/store-suite.js';
import { SimWorld } from '../store/storage/support/sim-world.js';
import { defaultSeed } from '../support/vitest/slow.js';

storeSuite('SimLevel', () => {
  const world = new SimWorld(defaultSeed(), {}, true);
  return { stores: world.stores, dir: '/m', end: () => {} };
});

const PATH = '/m/db';

function open(world: SimWorld): KvStore {
  return world.wait<KvStore>((cb) => world.stores.open(PATH, { create: true }, cb));
}

function write(world: SimWorld, store: KvStore, n: number, sync: boolean): void {
  const batch = store.newBatch();
  batch.put(b(`row${n}`), Buffer.alloc(100));
  batch.put(b(`row${n}+`), Buffer.alloc(100));
  world.wait((cb) => batch.write({ sync }, cb));
}

/** State of batches 0..n-1 after a power cut: '1' whole, '0' missing, '?' torn. */
function survivors(world: SimWorld, n: number): string {
  world.crash();
  const store = open(world);
  let out = '';
  for (let i = 0; i < n; i++) {
    const halves = [store.getSync(b(`row${i}`)), store.getSync(b(`row${i}+`))].filter((v) => v !== undefined).length;
    out += halves === 2 ? '1' : halves === 0 ? '0' : '?';
  }
  return out;
}

/** The outcomes of a story over many seeds. */
function outcomes(options: Partial<SimLevelOptions>, story: (world: SimWorld, store: KvStore) => string): Set<string> {
  const seen = new Set<string>();
  for (let seed = 1; seed <= 300; seed++) {
    const world = new SimWorld(seed, options);
    seen.add(story(world, open(world)));
  }
  return seen;
}

describe('the simulated LevelDB after a power cut', () => {
  test('has all synced batches, and others entirely or not at all', () => {
    const seen = outcomes({}, (world, store) => {
      for (let i = 0; i < 6; i++) write(world, store, i, i === 2);
      return survivors(world, 6);
    });
    for (const s of seen) expect(s).toMatch(/^111[01]{3}$/);
    expect(seen).toContain('111000');
    expect(seen).toContain('111100');
    expect(seen).toContain('111111');
  });

  test('may lack batches before a switch of logs, even if later ones were synced', () => {
    const seen = outcomes({ writeBufferBytes: 500, compactUs: [1e6, 1e6] }, (world, store) => {
      for (let i = 0; i < 6; i++) write(world, store, i, i === 5);
      return survivors(world, 6);
    });
    expect([...seen].some((s) => /^1*0+1+$/.test(s))).toBe(true);
    for (const s of seen) expect(s).toMatch(/^[01]{5}1$/);
  });

  test('lacks nothing if every batch and the folder were synced', () => {
    const seen = outcomes({ writeBufferBytes: 500, compactUs: [1e5, 1e6] }, (world, store) => {
      for (let i = 0; i < 8; i++) write(world, store, i, true);
      return survivors(world, 8);
    });
    expect([...seen]).toEqual(['11111111']);
  });

  test('may lack a whole synced log if the folder was not synced', () => {
    const options = { writeBufferBytes: 500, compactUs: [1e6, 1e6] as const, dirSync: false };
    const seen = outcomes(options, (world, store) => {
      for (let i = 0; i < 6; i++) write(world, store, i, true);
      return survivors(world, 6);
    });
    expect(seen).toContain('111111');
    expect(seen).toContain('111000');
  });

  test('has all batches that were in tables', () => {
    const seen = outcomes({ dirSync: false }, (world, store) => {
      for (let i = 0; i < 4; i++) write(world, store, i, false);
      world.wait<void>((cb) => store.compactRange(Buffer.from([255]), Buffer.from([255, 255]), cb));
      return survivors(world, 4);
    });
    expect([...seen]).toEqual(['1111']);
  });
});

test('the simulated LevelDB loses nothing if its process is killed', () => {
  const world = new SimWorld(1, { writeBufferBytes: 500 });
  const store = open(world);
  for (let i = 0; i < 8; i++) write(world, store, i, false);
  world.kill();
  const again = open(world);
  for (let i = 0; i < 8; i++) expect(again.getSync(b(`row${i}+`))).toBeDefined();
  expect(() => store.getSync(b('row0'))).toThrow(/closed/);
});

test('the simulated LevelDB does not call back after a crash', () => {
  const world = new SimWorld(1);
  const store = open(world);
  let called = 0;
  const count = (): void => {
    called++;
  };
  const batch = store.newBatch();
  batch.put(b('a'), b('1'));
  batch.write({ sync: true }, count);
  store.getMany([b('a')], count);
  store.scan({ gte: b(''), lt: b('z') }).next(1, count);
  store.compactRange(b('a'), b('b'), count);
  world.stores.open('/m/other', { create: true }, count);
  world.crash();
  world.runFor(1e7);
  expect(called).toBe(0);
  open(world);
});

test('the simulated LevelDB refuses writes after a failed sync, but not reads', () => {
  const world = new SimWorld(1);
  const store = open(world);
  world.stores.failNext('sync', 'EIO', 1);
  write(world, store, 0, true);
  expect(() => write(world, store, 1, true)).toThrow(/injected failure of sync/);
  expect(() => write(world, store, 2, false)).toThrow(/injected failure of sync/);
  expect(store.getSync(b('row0'))).toBeDefined();
});

test('the simulated LevelDB returns damaged data without an error', () => {
  const world = new SimWorld(1);
  const store = open(world);
  write(world, store, 0, true);
  const key = world.stores.rot(PATH)!;
  expect(store.getSync(key)?.equals(Buffer.alloc(100))).toBe(false);
  world.crash();
  expect(open(world).getSync(key)?.equals(Buffer.alloc(100))).toBe(false);
  expect(world.stores.rot('/m/none')).toBeUndefined();
});

test('the simulated LevelDB does the same for the same seed', () => {
  const story = (): string => {
    const world = new SimWorld(77, { writeBufferBytes: 500 });
    const store = open(world);
    for (let i = 0; i < 12; i++) write(world, store, i, i % 4 === 0);
    return `${survivors(world, 12)} at ${world.now}`;
  };
  expect(story()).toBe(story());
});
