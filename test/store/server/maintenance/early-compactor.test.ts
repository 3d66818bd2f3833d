import { describe, expect, test } from 'vitest';
import type { CompactionSituation } from '../../../../src/sim/selftest/scenarios/compaction.js';
import { COMPACTION_SITUATIONS, compactionScenario } from '../../../../src/sim/selftest/scenarios/compaction.js';

describe('with --adaptive-compaction', () => {
  test.each(Object.keys(COMPACTION_SITUATIONS) as CompactionSituation[])('%s', (situation) => {
    for (const seed of [1, 2, 3]) expect(compactionScenario(seed, situation), `seed ${seed}`).toBeNull();
  });
});
