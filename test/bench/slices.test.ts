import { setImmediate as nextTurn } from 'node:timers/promises';
import { describe, expect, test } from 'vitest';
import type { Plan } from '../../src/tools/bench/method/slices.js';
import { arrivals, inSlices } from '../../src/tools/bench/method/slices.js';

/** Runs a plan on the stores a and b, and notes when each step begins and ends. */
async function run(plan: Plan<string>): Promise<{ steps: string[]; results: string[][] }> {
  const steps: string[] = [];
  const step = async (name: string): Promise<string> => {
    steps.push(`begin ${name}`);
    await nextTurn();
    steps.push(`end ${name}`);
    return name;
  };
  const results = await inSlices(['a', 'b'], plan, {
    load: (store) => step(`load ${store}`),
    finish: async (store, slice) => `${slice}, ${await step(`rest ${store}`)}`,
  });
  return { steps, results };
}

describe('the slices of a benchmark', () => {
  test('take turns at full speed, and no store is loaded before the other has come to rest', async () => {
    const { steps, results } = await run({ isPaced: false, slices: 4 });
    const turn = (store: string) => ['begin load', 'end load', 'begin rest', 'end rest'].map((s) => `${s} ${store}`);
    expect(steps).toEqual([...'abbaabba'].flatMap(turn));
    expect(results).toEqual([Array(4).fill('load a, rest a'), Array(4).fill('load b, rest b')]);
  });

  test('run at the same time at a fixed rate', async () => {
    const { steps, results } = await run({ isPaced: true, slices: 2 });
    expect(steps.map((step) => step.split(' ')[0]).join(' ')).toBe('begin begin end end begin begin end end');
    expect(results).toEqual([Array(2).fill('load a'), Array(2).fill('load b')]);
  });

  test('end early only after a whole pair', async () => {
    const { results } = await run({ isPaced: false, slices: 9, isEnough: ([ours]) => ours!.length === 3 });
    expect(results.map(({ length }) => length)).toEqual([3, 3]);
  });

  test('get calls in order and within their duration, at other moments for each store', () => {
    const moments = [...arrivals(1000, 500)];
    expect(moments).toHaveLength(1000);
    expect(moments).toEqual([...moments].sort((a, b) => a - b));
    expect(moments.at(-1)).toBeGreaterThan(1900);
    expect(moments.at(-1)).toBeLessThan(2000);
    expect([...arrivals(1000, 500)]).not.toEqual(moments);
  });
});
