// @module-tag extended
import { describe, expect, test } from 'vitest';
import type { DataDirState } from '../../../src/sim/selftest/scenarios/data-dir/scenario.js';
import { DATA_DIR_STATES, dataDirScenario } from '../../../src/sim/selftest/scenarios/data-dir/scenario.js';
import { TESTS_ALL } from '../../support/vitest/slow.js';

const SEEDS = Number(process.env.KEEL_DATA_DIR_SEEDS ?? (TESTS_ALL ? 20 : 1));

const CASES = (Object.keys(DATA_DIR_STATES) as DataDirState[]).flatMap((state) =>
  DATA_DIR_STATES[state].members.flatMap((members) =>
    [false, true].map((hasWalDir) => ({ state, members, hasWalDir })),
  ),
);

describe('a member serves correct data, or refuses with the command that helps,', () => {
  test.each(CASES)('if its data directory is $state (members: $members, --wal-dir: $hasWalDir)', (given) => {
    for (let seed = 1; seed <= SEEDS; seed++) {
      expect(dataDirScenario(2 * seed + Number(given.hasWalDir), given), `seed ${seed}`).toBeNull();
    }
  });
});
