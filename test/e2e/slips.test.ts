// @module-tag extended
/** The short form of `npm run suite -- slips`. */
import { describe, expect, test } from 'vitest';
import { describeSlip, drawSlip } from '../support/slips/draw.js';
import { playSlip } from '../support/slips/play.js';
import { needsSystem } from '../support/vitest/systems.js';

/** Together these seeds draw every action, state and ending, and both sizes of a cluster. */
const SEEDS = [1, 2, 4, 5, 6, 10, 11];

describe('a member keeps to its own data directory', needsSystem('linux'), () => {
  test.concurrent.each(SEEDS.map((seed) => [seed, describeSlip(drawSlip(seed))] as const))(
    'after the slip of seed %i: %s',
    async (seed) => {
      expect(await playSlip(drawSlip(seed), { byPath: false })).toBe('clean');
    },
  );
});
