import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { mutated } from '../../../support/programs/mutants.js';
import { check } from '../../../support/vitest/fc.js';
import { defaultSeed } from '../../../support/vitest/slow.js';
import type { ModelOptions } from './model.js';
import { commands, runModel } from './model.js';

/** Returns the function of a build with a known bug. */
async function opener(mutant: string): Promise<NonNullable<ModelOptions['openBackend']>> {
  type Module = typeof import('../../../../src/store/storage/backend/index.js');
  return (await mutated<Module>(mutant, 'store/storage/backend/index.js')).openBackend;
}

const seeds = fc.integer({ min: 0, max: 1e9 });

test('a crash leaves the state at one applied index, not before the last acknowledged flush', () => {
  check(
    fc.property(seeds, commands, (seed, list) => void runModel(list, { seed })),
    { runs: 150 },
  );
});

test('a crash leaves the state at one applied index even if nearly every flush switches the log of the store', () => {
  check(
    fc.property(seeds, commands, (seed, list) => void runModel(list, { seed, sim: { writeBufferBytes: 1 } })),
    { runs: 100 },
  );
});

test('a store that lost a flush between others is refused', async () => {
  const openBackend = await opener('backend-unsynced-flush');
  for (const numbersMax of [1, 4, 1000]) {
    let holes = 0;
    // A hundred runs show a hole nearly always, and the property must have been tried on some.
    for (let round = 0; round < 10 && holes === 0; round++) {
      check(
        fc.property(seeds, commands, (seed, list) => {
          if (runModel(list, { seed, lossy: true, openBackend, backend: { numbersMax } })) holes++;
        }),
        { runs: 100, seed: defaultSeed() + round },
      );
    }
    expect(holes).toBeGreaterThan(0);
  }
});

describe('the model of the backend finds', () => {
  test.each<[string, string | null, Pick<ModelOptions, 'sim'>]>([
    ['an index that is durable before its data', 'backend-index-ahead', {}],
    ['flushes without fsync', 'backend-unsynced-flush', {}],
    ['lost flushes that are ignored at open', 'backend-hole-ignored', {}],
    ['a missing fsync of the folder', null, { sim: { dirSync: false } }],
    ['deletions in the overlay that do not hide stored rows', 'backend-deletion-forgotten', {}],
  ])('%s', async (_name, mutant, sim) => {
    const options = { ...sim, ...(mutant === null ? {} : { openBackend: await opener(mutant) }) };
    const details = fc.check(
      fc.property(seeds, commands, (seed, list) => void runModel(list, { seed, ...options })),
      { numRuns: 3000, endOnFailure: true, seed: 7 },
    );
    expect(details.failed).toBe(true);
  });
});
