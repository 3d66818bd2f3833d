import { expect, test } from 'vitest';
import { fuzz } from './fuzz.js';
import { TARGETS } from './targets.js';

const SEED = 1;

for (const target of TARGETS.filter((t) => !t.loopbackOnly)) {
  test(`fuzz target ${target.name} accepts some seeded inputs, refuses others, and has no finding`, async () => {
    await target.open?.();
    try {
      const { inputs, accepted, findings } = await fuzz(target, SEED, (t) => t.inputs < (target.quickInputs ?? 200));
      const repeat = `npm run test:fuzz -- --only ${target.name} --seed ${SEED}`;
      expect(
        findings.map((finding) => finding.problem),
        repeat,
      ).toEqual([]);
      expect(accepted).toBeGreaterThan(0);
      expect(accepted).toBeLessThan(inputs);
    } finally {
      await target.close?.();
    }
  });
}
