import { describe, expect, test } from 'vitest';
import { drawOptions } from '../../../src/sim/selftest/run/draw-options.js';
import { runSeed } from '../../../src/sim/selftest/runner/seed.js';
import type { ListSituation } from '../../../src/sim/selftest/scenarios/lists/scenario.js';
import { LIST_SITUATIONS, listScenario } from '../../../src/sim/selftest/scenarios/lists/scenario.js';
import { extended } from '../../support/vitest/tiers.js';

describe('with --members-file', () => {
  test.each(Object.keys(LIST_SITUATIONS) as ListSituation[])('%s', (situation) => {
    for (const seed of [1, 2]) expect(listScenario(seed, situation)).toBeNull();
  });

  test('drawn lists beside drawn faults break no rule', extended, () => {
    expect(runSeed({ options: drawOptions(16, { lists: true }) }).failure).toBeNull();
  });
});
