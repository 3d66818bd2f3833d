import fc from 'fast-check';
import { expect, test } from 'vitest';
import type { Reservation } from '../../../src/base/memory/index.js';
import { Semaphore } from '../../../src/base/memory/index.js';
import { check } from '../../support/vitest/fc.js';

const granted = (all: readonly Reservation[]) => all.filter(({ isGranted }) => isGranted);

test('reservations never exceed the capacity, and each is granted in the end', () => {
  const anyStep = fc.record({
    kind: fc.constantFrom('acquire', 'acquire', 'release', 'resize', 'reclaimable'),
    n: fc.nat(20),
    bytes: fc.integer({ min: 1, max: 750 }),
    flag: fc.boolean(),
  });
  const property = fc.property(fc.array(anyStep, { size: 'medium' }), (steps) => {
    const semaphore = new Semaphore(() => 1000);
    const open = new Set<Reservation>();
    const release = (one: Reservation) => open.delete(one) && semaphore.release(one);
    for (const { kind, n, bytes, flag } of steps) {
      const one = [...open][n % open.size];
      if (kind === 'acquire' || one === undefined)
        open.add(semaphore.acquire(n % 3, bytes, flag ? { isBulk: true } : undefined));
      else if (kind === 'release') release(one);
      else if (kind === 'reclaimable') semaphore.makeReclaimable(one, () => flag && open.delete(one));
      else if (one.isGranted) semaphore.maybeResize(one, bytes);
      expect(granted([...open]).reduce((sum, { bytes }) => sum + bytes, 0)).toBeLessThanOrEqual(1000);
    }
    while (granted([...open]).length > 0) release(granted([...open])[0]!);
    expect(open.size).toBe(0);
  });
  check(property, { runs: 200 });
});

test('holders of spare memory that keep asking anew get equal shares, and leave room for others', () => {
  const semaphore = new Semaphore(() => 1000);
  const holders: (Reservation | null)[] = [null, null];
  for (let turn = 0; turn < 20; turn++) {
    semaphore.release(holders[turn % 2]!);
    holders[turn % 2] = semaphore.acquireSpare(10, 5000);
    expect(holders[turn % 2]?.isGranted).toBe(true);
  }
  expect(Math.abs(holders[0]!.bytes - holders[1]!.bytes)).toBeLessThan(10);
  expect(semaphore.acquireSpare(200, 5000)).toBe(null);
  expect(semaphore.acquire('other', 250).isGranted).toBe(true);
});

test('a client waits for at most one reservation of a client that floods the queue', () => {
  const semaphore = new Semaphore(() => 1000);
  const flood = Array.from({ length: 100 }, () => semaphore.acquire('flood', 250));
  const other = semaphore.acquire('other', 250);
  for (const one of flood.slice(0, 2)) semaphore.release(one);
  expect(other.isGranted).toBe(true);
});

test('a reservation beyond the capacity runs alone, and small ones pass beside it', () => {
  const semaphore = new Semaphore(() => 1000);
  const all = [5000, 5000, 100, 100].map((bytes) => semaphore.acquire('a', bytes));
  expect(all.map(({ isGranted }) => isGranted)).toEqual([true, false, true, true]);
});

test('a stream of small reservations does not starve a large one', () => {
  const semaphore = new Semaphore(() => 1000);
  const small = Array.from({ length: 100 }, (_, i) => semaphore.acquire(i, 100));
  const large = semaphore.acquire('large', 700);
  for (const one of small.slice(0, 10)) semaphore.release(one);
  expect(large.isGranted).toBe(true);
});

test('memory is reclaimed only when it is needed, the oldest first', () => {
  const semaphore = new Semaphore(() => 1000);
  const freed: number[] = [];
  for (let i = 0; i < 6; i++) semaphore.makeReclaimable(semaphore.acquire(i, 250), () => freed.push(i) > 0);
  expect(freed).toEqual([0, 1]);
});
