// @module-tag extended
import { expect, test } from 'vitest';
import { Rng } from '../../../../../src/base/util/rng.js';
import { judgeHandOver } from '../../../../../src/sim/selftest/scenarios/hand-over/judge.js';
import type { Layout } from '../../../../../src/sim/selftest/scenarios/hand-over/layouts.js';
import {
  BROKEN_DISTANT_LINE,
  drawLayout,
  thinUplinks,
} from '../../../../../src/sim/selftest/scenarios/hand-over/layouts.js';

const STAYS = { handOvers: 0, harms: [] };

test.each([1, 2, 3, 189, 207, 280])('the hand-over makes nothing worse in the drawn layout %i', (seed) => {
  expect(judgeHandOver(seed, drawLayout(new Rng(seed))).harms).toEqual([]);
});

test.each([
  [2000, 20_000, 0],
  [2000, 20_000, 3000],
  [512, 10, 0],
  [256, 1000, 0],
  [256, 3000, 1500],
])(
  'equal uplinks of %i kbit/s with values of %i bytes and pauses of %i ms move and name nothing',
  (kbit, valueBytes, pauseMs) => {
    expect(judgeHandOver(1, thinUplinks(kbit, { valueBytes, pauseMs }))).toEqual(STAYS);
  },
);

test('the long links of a healthy layout are not named', () => {
  expect(judgeHandOver(1, { ...BROKEN_DISTANT_LINE, fault: null })).toEqual(STAYS);
});

test('a leader hands over to a neighbour that reaches a distant member', () => {
  const layout: Layout = { ...BROKEN_DISTANT_LINE, fault: { member: 3, cutFrom: [0] } };
  expect(judgeHandOver(1, layout)).toEqual({ handOvers: 1, harms: [] });
});

test.each<Layout['fault']>([
  { member: 0, delayMs: 50, lossPercent: 0 },
  { member: 0, delayMs: 0, lossPercent: 10 },
  { member: 0, stopMs: 400, everyMs: 500 },
  { member: 1, cutFrom: [0] },
])('under many small writes, the fault %j of the manual causes a hand-over', (fault) => {
  const layout = { ...thinUplinks(10_000, { valueBytes: 120, pauseMs: 100 }), fault };
  expect(judgeHandOver(1, layout)).toEqual({ handOvers: 1, harms: [] });
});

test('a leader with a thick uplink does not pass its load to a member with a thin one', () => {
  const layout: Layout = {
    ...thinUplinks(1000, { valueBytes: 15_000, pauseMs: 200 }),
    uplinksKbit: [0, 1000, 1000],
    fault: { member: 2, cutFrom: [0] },
  };
  expect(judgeHandOver(1, layout)).toEqual(STAYS);
});
