// @module-tag extended
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { LOOPBACK_ONLY, noNamespace } from '../../support/network/loopback-only.js';
import { REPO_ROOT } from '../../support/programs/binaries.js';
import { extended, skipFor } from '../../support/vitest/tiers.js';
import { fuzz } from './fuzz.js';
import { TARGETS } from './targets.js';

const SEED = 1;
/** Set by the last test, which runs this file again in a network namespace. */
const isInNamespace = process.env.KEEL_TEST_FUZZ_NAMESPACE === '1';

for (const target of TARGETS.filter(({ loopbackOnly = false }) => loopbackOnly === isInNamespace)) {
  test(`fuzz target ${target.name} accepts some seeded inputs, refuses others, and has no finding`, async () => {
    await target.open?.();
    try {
      const { inputs, accepted, findings } = await fuzz(target, SEED, (t) => t.inputs < (target.quickInputs ?? 200));
      const problems = findings.map((finding) => finding.problem);
      expect(problems, `npm run suite -- fuzz --only ${target.name} --seed ${SEED}`).toEqual([]);
      expect(accepted).toBeGreaterThan(0);
      expect(accepted).toBeLessThan(inputs);
    } finally {
      await target.close?.();
    }
  });
}

if (!isInNamespace) {
  const options = { ...extended, ...skipFor(noNamespace()) };
  test('fuzz targets that may dial pass their seeded inputs in a network namespace', options, () => {
    const vitest = [
      process.execPath,
      join(REPO_ROOT, 'node_modules/vitest/vitest.mjs'),
      'run',
      'faults/fuzz/seeded.test.ts',
    ];
    const [command, ...args] = [...LOOPBACK_ONLY, ...vitest];
    const env = { ...process.env, KEEL_TEST_FUZZ_NAMESPACE: '1' };
    const { status, stdout, stderr } = spawnSync(command!, args, { cwd: REPO_ROOT, env, encoding: 'utf8' });
    expect(status, stdout + stderr).toBe(0);
  });
}
