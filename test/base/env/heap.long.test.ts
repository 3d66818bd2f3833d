import { setTimeout as delay } from 'node:timers/promises';
import { getHeapSpaceStatistics } from 'node:v8';
import { expect, test } from 'vitest';
import { compactHeap, shrinkYoungGeneration } from '../../../src/base/env/heap.js';

const young = (): number => getHeapSpaceStatistics().find((space) => space.space_name === 'new_space')?.space_size ?? 0;

test('an idle program releases the memory that its young generation gained under load', async () => {
  // Objects that survive two collections make V8 enlarge it.
  const kept: object[][] = [];
  for (let i = 0; i < 4000 && young() <= 8 << 20; i++) {
    kept.push(Array.from({ length: 1000 }, (_, n) => ({ n })));
    if (kept.length > 100) kept.shift();
  }
  expect(young()).toBeGreaterThan(8 << 20);
  // V8 shrinks it only if little was allocated in the last 5 s.
  await delay(7000);
  shrinkYoungGeneration();
  expect(young()).toBeLessThanOrEqual(4 << 20);
});

test('compacting the heap releases pages that have few live objects', () => {
  const old = (): number => getHeapSpaceStatistics().find((space) => space.space_name === 'old_space')!.space_size;
  const all: (object | null)[] = Array.from({ length: 1_000_000 }, (_, n) => ({ n }));
  compactHeap();
  const before = old();
  for (let i = 0; i < all.length; i++) if (i % 100 !== 0) all[i] = null;
  compactHeap();
  expect(old()).toBeLessThan(before - (20 << 20));
  expect(all[100]).toEqual({ n: 100 });
});
