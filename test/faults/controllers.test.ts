// These options give the file a process of its own. A timer that another file has left would draw from the seeded Math.random.
// @vitest-environment-options { "process": "controllers" }
import { randomUUID } from 'node:crypto';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { extended } from '../support/vitest/tiers.js';
import { play } from './controllers/run.js';
import { scenarios } from './controllers/scenarios/scenario.js';
import { describeFailure } from './controllers/timeline.js';
import type { Counts } from './search/layer.js';
import { addCounts, unreachedRules } from './search/layer.js';

const draw = (seed: number, numRuns: number) => fc.sample(scenarios, { seed, numRuns, unbiased: true });

/** Blocks the thread again and again, for longer than a turn of the API server may take. @returns the function that ends this */
function stallThread(): () => void {
  const cell = new Int32Array(new SharedArrayBuffer(4));
  const timer = setInterval(() => Atomics.wait(cell, 0, 0, 15), 20);
  return () => clearInterval(timer);
}

test('a scenario of the controllers makes the same writes at the same times, after other runs and on a busy machine', {
  ...extended,
  timeout: 600_000,
}, async () => {
  const drawn = draw(1, 12);
  const timelines: string[] = [];
  for (const scenario of drawn) timelines.push(JSON.stringify((await play(scenario)).timeline));
  expect(new Set(timelines).size).toBe(drawn.length);
  const endStalls = stallThread();
  try {
    for (const scenario of drawn.toReversed())
      expect(JSON.stringify((await play(scenario)).timeline)).toBe(timelines.pop());
  } finally {
    endStalls();
  }
});

test(
  'a run of the controllers gives the next layer of its thread the real clock and random numbers back',
  extended,
  async () => {
    const globals = () => [
      setTimeout,
      clearTimeout,
      setInterval,
      setImmediate,
      Date.now,
      performance.now,
      Math.random,
      randomUUID,
    ];
    const before = globals();
    await play(draw(2, 1)[0]!);
    expect(globals()).toEqual(before);
  },
);

test('100 drawn scenarios reach every rule of the controllers, and break none', {
  ...extended,
  timeout: 600_000,
}, async () => {
  let faults = 0;
  const totals: Counts = {};
  for (const scenario of draw(3, 100)) {
    const { violation, timeline, counts, reached } = await play(scenario);
    expect(violation && describeFailure(violation, timeline)).toBeNull();
    faults += counts.faults!;
    addCounts(totals, reached);
  }
  expect(faults).toBeGreaterThan(100);
  expect(unreachedRules(totals), 'the rules that no scenario has reached').toEqual([]);
});
