import { describe, expect, it } from 'vitest';
import type { Cut } from '../../../../src/store/mvcc/keys/histories.js';
import { Histories } from '../../../../src/store/mvcc/keys/histories.js';
import { numbers } from '../support/indexes.js';

/** Adds the revisions from `from` up to `to`. The mark and the size of each follow from its number. */
function pushed(histories: Histories, from: number, to: number, history = 0): number {
  let newest = history;
  for (let main = from; main < to; main++) newest = histories.push(newest, main, main + 100, main + 200);
  return newest;
}

const named = (from: number, to: number): string =>
  numbers(from, to)
    .map((main) => `${main}/${main + 100}/${main + 200}`)
    .join();

function listed(histories: Histories, history: number, before?: number): string {
  const units = histories
    .spans(history, before)
    .reverse()
    .flatMap(({ from, to }) => numbers(from, to));
  return units.map((unit) => `${histories.mainAt(unit)}/${histories.markAt(unit)}/${histories.sizeAt(unit)}`).join();
}

function read(cut: Cut): string {
  const revisions: string[] = [];
  while (cut.next()) revisions.push(`${cut.main}/${cut.mark}/${cut.size}`);
  return revisions.join();
}

const lengthsOf = (histories: Histories, history: number, before?: number): number[] =>
  histories.spans(history, before).map(({ from, to }) => to - from);

describe('a history', () => {
  it('grows by blocks that double up to 8 KiB', () => {
    const histories = new Histories();
    expect(lengthsOf(histories, pushed(histories, 0, 1530))).toEqual([6, 511, 511, 255, 127, 63, 31, 15, 7, 3, 1]);
  });

  it('finds each revision, and lists those before it', () => {
    const histories = new Histories();
    const history = pushed(histories, 1, 15);
    expect(histories.find(history, 0)).toBe(0);
    expect(histories.mainAt(histories.find(history, 99))).toBe(14);
    const before = numbers(1, 15).map((main) => listed(histories, history, histories.find(history, main)));
    expect(before).toEqual(numbers(1, 15).map((main) => named(1, main)));
    expect(lengthsOf(histories, history, histories.find(history, 5))).toEqual([3, 1]);
  });

  it('lists the revisions before another also if its newer blocks lie at lower addresses', () => {
    const histories = new Histories();
    const other = pushed(histories, 1, 5);
    let history = pushed(histories, 1, 2);
    read(histories.cutAll(other));
    history = pushed(histories, 2, 5, history);
    expect(listed(histories, history, histories.find(history, 3))).toBe(named(1, 3));
    expect(read(histories.cut(history, histories.find(history, 1), false))).toBe(named(1, 2));
    expect(listed(histories, history)).toBe(named(2, 5));
  });

  it.each([true, false])('is cut at any revision, which it keeps: %s, and goes on growing', (keeps) => {
    for (const main of numbers(1, 14)) {
      const histories = new Histories();
      const history = pushed(histories, 1, 14);
      const first = keeps ? main : main + 1;
      const cut = histories.cut(history, histories.find(history, main), keeps);
      expect([read(cut), cut.history === 0]).toEqual([named(1, first), first === 14]);
      // Another key takes the blocks that were freed.
      const other = pushed(histories, 50, 70);
      const rest = pushed(histories, 14, 22, cut.history);
      expect([listed(histories, rest), listed(histories, other)]).toEqual([named(first, 22), named(50, 70)]);
      expect([histories.find(rest, first - 1), histories.mainAt(histories.find(rest, first))]).toEqual([0, first]);
    }
  });

  it('is cut twice within one block', () => {
    const histories = new Histories();
    const history = pushed(histories, 1, 12);
    read(histories.cut(history, histories.find(history, 7), true));
    expect(read(histories.cut(history, histories.find(history, 9), true))).toBe(named(7, 9));
    expect(read(histories.cutAll(history))).toBe(named(9, 12));
  });

  it('gives a revision that was added to a cut last', () => {
    const histories = new Histories();
    const cut = histories.cutAll(pushed(histories, 1, 6));
    cut.add(6, 106, 206);
    expect([read(cut), cut.history]).toEqual([named(1, 7), 0]);
  });
});

describe('the memory of histories', () => {
  it('begins at 1 KiB, and doubles when it is used up', () => {
    const histories = new Histories();
    const bytesAfter = (keys: number): number => {
      for (let i = 0; i < keys; i++) pushed(histories, 1, 2);
      return histories.memoryBytes;
    };
    // The first older revision of a key takes 32 bytes, and the first 16 bytes are never used.
    expect([0, 1, 30, 1, 31, 1].map(bytesAfter)).toEqual([0, 1024, 1024, 2048, 2048, 4096]);
  });

  it.each<[string, (histories: Histories, history: number) => Cut]>([
    ['as a whole', (histories, history) => histories.cutAll(history)],
    ['at their newest revision', (histories, history) => histories.cut(history, histories.find(history, 99), false)],
  ])('is reused when they are cut %s', (_, cut) => {
    const histories = new Histories();
    for (let round = 0; round < 20; round++) {
      const both = [pushed(histories, 1, 12), pushed(histories, 21, 32)];
      expect(both.map((history) => read(cut(histories, history)))).toEqual([named(1, 12), named(21, 32)]);
    }
    expect(histories.memoryBytes).toBe(1024);
  });

  it('grows by whole chunks of 1 MiB after the first', () => {
    const histories = new Histories();
    // Blocks of all sizes, 127 of them of the largest, fill the first chunk but for one unit.
    const full = 502 + 127 * 511;
    let history = pushed(histories, 0, full);
    expect(histories.memoryBytes).toBe(1 << 20);
    history = pushed(histories, full, full + 600, history);
    expect(histories.memoryBytes).toBe(2 << 20);
    const mains = [0, 1, 600, full - 1, full, full + 599];
    expect(mains.map((main) => histories.sizeAt(histories.find(history, main)) - 200)).toEqual(mains);
  });
});
