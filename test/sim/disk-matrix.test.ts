// @module-tag extended
import { afterAll, describe, expect, test } from 'vitest';
import { mutated } from '../support/programs/mutants.js';
import { extended } from '../support/vitest/tiers.js';
import type { Fault, Row } from './support/disk-matrix.js';
import { CASES, FAULTS, ROWS, runCase } from './support/disk-matrix.js';

const SEED = Number(process.env.KEEL_SIM_SEED ?? 1);
const outcomes = new Map<string, { title: string; outcome: string }[]>();
/** Every fourth cell of each row and column, beginning with another one by seed; the others are extended tests. */
const isQuick = (row: Row, fault: Fault): boolean => (ROWS.indexOf(row) + FAULTS.indexOf(fault) + SEED) % 4 === 1;
const cell = (row: Row, fault: Fault): string => `${row} | ${fault}`;

/** Every kind of damage must be detected, repaired if a quorum is intact, and never served. */
describe('damage on disk is detected and never served', () => {
  for (const row of ROWS) {
    for (const fault of FAULTS) {
      const cases = CASES.filter((one) => one.row === row && one.fault === fault);
      const name = `${cell(row, fault)}: ${cases.map((one) => one.title).join('; ')}`;
      test(name, isQuick(row, fault) ? {} : extended, () => {
        expect(cases.length, 'a cell has a case').toBeGreaterThan(0);
        for (const one of cases) {
          const outcome = runCase(one, SEED);
          const done = outcomes.get(cell(row, fault)) ?? [];
          outcomes.set(cell(row, fault), [...done, { title: `${one.title} (${one.when})`, outcome }]);
        }
      });
    }
  }

  test('and these tests find a member that treats rot as a torn tail', async () => {
    const rot = CASES.filter((one) => one.row === 'WAL record' && ['flip', 'zero', 'misdirect'].includes(one.fault));
    expect(rot).toHaveLength(3);
    type Module = typeof import('../../src/sim/env/cluster.js');
    const { SimCluster: Cluster } = await mutated<Module>('wal-rot-as-torn', 'sim/env/cluster.js');
    for (const one of rot) {
      expect(() => runCase({ ...one, harness: { Cluster } }, SEED), one.title).toThrow('rot taken for a torn tail');
    }
  });

  afterAll(() => {
    const lines = ['| what | fault | how | outcome |', '|---|---|---|---|'];
    for (const row of ROWS) {
      for (const fault of FAULTS) {
        for (const { title, outcome } of outcomes.get(cell(row, fault)) ?? []) {
          lines.push(`| ${row} | ${fault} | ${title} | ${outcome} |`);
        }
      }
    }
    console.log(`${outcomes.size} of ${ROWS.length * FAULTS.length} cells, seed ${SEED}\n${lines.join('\n')}`);
  });
});
