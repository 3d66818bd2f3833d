// @module-tag extended
import { spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { describe, expect, test } from 'vitest';
import { TESTS_ALL } from '../../support/vitest/slow.js';
import { skipFor } from '../../support/vitest/tiers.js';

/** Another Node's binary. Without it nothing is compared here: `npm run sim -- versions --install 22` fetches one. */
const OTHER = process.env.KEEL_SIM_NODE;
const SCRIPT = fileURLToPath(new URL('../../../scripts/sim-versions.mjs', import.meta.url));

const SEEDS = TESTS_ALL ? '4' : '2';

const noOther = OTHER === undefined && 'KEEL_SIM_NODE names no second Node';

describe('the simulator on two versions of Node', skipFor(noOther), () => {
  test('runs a seed the same way', { timeout: 600_000 }, () => {
    const { stdout, status } = spawnSync(process.execPath, [SCRIPT, '--from', '4', '--seeds', SEEDS], {
      encoding: 'utf8',
    });
    expect(stdout).toMatch(/^([1-9]) of \1 seeds have one trace hash under v\S+ and v\S+$/m);
    expect(status).toBe(0);
  });
});
