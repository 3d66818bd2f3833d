import { describe, expect, test } from 'vitest';
import { LISTED } from '../../support/differential/known.js';
import { runDifferential } from '../../support/differential/run.js';
import { defaultSeed } from '../../support/vitest/slow.js';
import { needs } from '../../support/vitest/tiers.js';

/** A few thousand steps each time; `npm run suite -- differential --ops 100000` is the long run. */
const OPERATIONS = Number(process.env.KEEL_DIFF_OPS ?? 3000);
const SEED = Number(process.env.KEEL_FC_SEED ?? defaultSeed());

describe('random histories give the same results on Keel and on a real etcd', needs('etcd-3.7'), () => {
  test(`in every answer, watch and hash (seed ${SEED})`, { timeout: 600_000 }, async () => {
    const { counts, failure } = await runDifferential({ operations: OPERATIONS, seed: SEED });
    expect(failure).toBe(null);
    expect(counts.operations).toBeGreaterThanOrEqual(OPERATIONS);
    expect([...counts.known.keys()].filter((name) => !LISTED.has(name))).toEqual([]);
  });
});
