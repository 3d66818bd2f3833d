import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { Cut } from '../../../../src/store/mvcc/keys/histories.js';
import { Histories } from '../../../../src/store/mvcc/keys/histories.js';
import { check } from '../../../support/vitest/fc.js';

type Revision = [main: number, mark: number, size: number];

function read(cut: Cut): Revision[] {
  const out: Revision[] = [];
  while (cut.next()) out.push([cut.main, cut.mark, cut.size]);
  return out;
}

describe('the history of older revisions', () => {
  it('finds, lists and cuts revisions as an array would', () => {
    const anyStep = fc.oneof(
      { weight: 3, arbitrary: fc.record({ push: fc.integer({ min: 1, max: 300 }), key: fc.nat(3) }) },
      {
        weight: 1,
        arbitrary: fc.record({ cut: fc.double({ min: 0, max: 1, noNaN: true }), key: fc.nat(3), keeps: fc.boolean() }),
      },
      { weight: 1, arbitrary: fc.record({ all: fc.constant(true), key: fc.nat(3) }) },
    );
    check(
      fc.property(fc.array(anyStep, { maxLength: 30 }), (steps) => {
        const histories = new Histories();
        const heads = [0, 0, 0, 0];
        const twins: Revision[][] = [[], [], [], []];
        let main = 1;
        for (const step of steps) {
          const { key } = step;
          const twin = twins[key]!;
          if ('push' in step) {
            for (let i = 0; i < step.push; i++) {
              // Some revisions change a key twice.
              if (i % 5 !== 4) main += 3;
              const revision: Revision = [main, i, 2 ** 31 + i];
              twin.push(revision);
              heads[key] = histories.push(heads[key]!, ...revision);
            }
          } else if ('all' in step) {
            expect(read(histories.cutAll(heads[key]!))).toEqual(twin);
            heads[key] = 0;
            twins[key] = [];
          } else {
            const revision = Math.floor(step.cut * main);
            const unit = histories.find(heads[key]!, revision);
            const index = twin.findLastIndex(([at]) => at <= revision);
            expect(unit === 0).toBe(index < 0);
            if (unit === 0) continue;
            const found = [histories.mainAt(unit), histories.markAt(unit), histories.sizeAt(unit)];
            expect(found).toEqual(twin[index]);
            expect(list(histories, heads[key]!, unit)).toEqual(twin.slice(0, index).flat());
            const cut = histories.cut(heads[key]!, unit, step.keeps);
            heads[key] = cut.history;
            expect(read(cut)).toEqual(twin.splice(0, step.keeps ? index : index + 1));
          }
          for (const [i, head] of heads.entries()) expect(list(histories, head)).toEqual(twins[i]!.flat());
        }
      }),
      { runs: 60 },
    );
  });

  it('reuses freed blocks', () => {
    const histories = new Histories();
    let largest = 0;
    for (let round = 0; round < 200; round++) {
      let history = 0;
      for (let main = 1; main <= 2000; main++) history = histories.push(history, main, 0, 0);
      largest = Math.max(largest, history);
      read(histories.cutAll(history));
    }
    expect(largest).toBeLessThan(3000);
  });

  it('holds a million revisions of one key', () => {
    const histories = new Histories();
    let history = 0;
    for (let main = 1; main <= 1_000_000; main++) history = histories.push(history, main, 0, 0);
    for (const main of [1, 2, 500_000, 999_999, 1_000_000])
      expect(histories.mainAt(histories.find(history, main))).toBe(main);
  });
});

/** Main, mark and size of each revision, oldest first. */
function list(histories: Histories, history: number, before = 0): number[] {
  const numbers: number[] = [];
  for (const { from, to } of histories.spans(history, before).reverse())
    for (let unit = from; unit < to; unit++)
      numbers.push(histories.mainAt(unit), histories.markAt(unit), histories.sizeAt(unit));
  return numbers;
}
