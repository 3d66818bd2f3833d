// @module-tag extended
import { spawnSync } from 'node:child_process';
import { devNull } from 'node:os';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { AIMED_KINDS } from '../../src/sim/selftest/faults/aimed.js';
import { FAULT_KINDS } from '../../src/sim/selftest/faults/registry.js';
import { parseArguments } from '../../src/sim/selftest/runner/arguments.js';
import { REPO_ROOT } from '../support/programs/binaries.js';
import { TESTS_ALL } from '../support/vitest/slow.js';
import { extended } from '../support/vitest/tiers.js';
import { searchFaults } from './search/fault-property.js';
import { describeFinding, describeStep } from './search/fault-report.js';

const RUNS = TESTS_ALL ? 20 : 10;

describe('a whole simulated cluster under the faults that fast-check draws', { timeout: 1_200_000 }, () => {
  test('keeps its guarantees to clients, and makes progress', async () => {
    const search = { seed: 1, kinds: FAULT_KINDS, mutants: [] };
    const { passed, finding } = await searchFaults({ ...search, mayGoOn: ({ seeds }) => seeds < RUNS });
    if (finding !== null) throw new Error(describeFinding(finding));
    expect(passed.seeds).toBe(RUNS);
    expect(passed.faults).toBeGreaterThan(2 * RUNS);
    expect(passed.table()).toMatch(/progress while faults last: .*\d\d shown/);
  });

  test('keeps them under faults that are aimed at events', async () => {
    const search = { seed: 1, kinds: AIMED_KINDS, shape: 'short', mutants: [] } as const;
    const { passed, finding } = await searchFaults({ ...search, mayGoOn: ({ seeds }) => seeds < 4 });
    if (finding !== null) throw new Error(describeFinding(finding));
    expect(passed.leaderChanges).toBeGreaterThan(2 * passed.seeds);
  });

  test('accepts that an undamaged member loses its log when a skewed state has reached the majority', () => {
    const others = 'maintainers:2+core:1+caretakers:1+lockers:2+slow-readers:1+listers:1';
    const load = `clients=1,watchers=4,leaseHolders=0,others=${others},loadMs=8600`;
    const args = [
      ...['--seed', '86936', '--steps', '4100:skew:leader:0:18092,4600:crash:m2:1500:45757', '--ledger', devNull],
      ...['--set', `profile=swarm,aimed=true,sideScenarios=false,members=3,${load},faultKinds=skew+crash`],
    ];
    const run = spawnSync(process.execPath, [join(REPO_ROOT, 'dist/sim/selftest/main.js'), ...args], {
      encoding: 'utf8',
    });
    expect(run.status, run.stdout).toBe(0);
  });

  test('shows a known bug, which is shrunk to a few steps and replayed by the printed command', extended, async () => {
    const sizes: number[] = [];
    const { finding } = await searchFaults({
      seed: 1,
      kinds: ['wall-jump', 'break'],
      mutants: ['server-lease-wall-clock'],
      mayGoOn: ({ seeds }) => seeds < 200,
      // Shrinking to the end takes minutes, so it stops once the run has become short.
      mayShrink: () => sizes.at(-1)! > 3 || sizes.at(-1) === sizes[0],
      onShrink: ({ scenario }) => sizes.push(scenario.steps.length),
    });
    const { scenario, failure, replay } = finding!;
    expect(describeFinding(finding!)).toMatch(/^ {2}at [\d.]+ s .*'s wall clock jumps$/m);
    expect(scenario.steps.length).toBeLessThanOrEqual(3);
    expect(sizes.length).toBeGreaterThan(1);

    const args = [...replay.replace('npm run sim -- ', '').split(' '), '--ledger', devNull];
    const again = spawnSync(process.execPath, [join(REPO_ROOT, 'dist/sim/selftest/main.js'), ...args], {
      encoding: 'utf8',
    });
    expect(again.stdout).toContain(`FAILED: ${failure.rule}\n${failure.message}`);
    expect(again.stdout).toContain(`reproduce: ${replay}\n`);
    expect(again.status).toBe(1);
  });
});

describe('the --steps of the simulator', () => {
  test.each([
    ['1200:disk-hang:leader:3000:7', "at 1.2 s the leader's disk hangs for 3 s"],
    ['100:pause:m1+m3:600000:0', 'at 0.1 s a pause stops m1 and m3 until the end'],
  ])('%s is read as: %s', (text, sentence) => {
    expect(parseArguments(['--steps', text]).steps?.map(describeStep)).toEqual([sentence]);
  });

  test.each([
    ['1200:pause:m0:3000:7', 'is not AT_MS:KIND:WHO:FOR_MS:VARIANT'],
    ['1200:pause', 'is not AT_MS:KIND:WHO:FOR_MS:VARIANT'],
    ['1200:flood:leader:3000:7', 'no kind of fault is called flood'],
  ])('%s is refused', (text, error) => {
    expect(() => parseArguments(['--steps', text])).toThrow(error);
  });
});
