import { expect, test } from 'vitest';
import type { Outcome } from './judge.js';
import { confirmed, judgePair, LOST_WRITES, REQUEST_KINDS, WINDOW_MS } from './judge.js';

/** Responses at this interval, from before the window until after it. */
const every = (ms: number): number[] => Array.from({ length: WINDOW_MS / ms + 3 }, (_, i) => (i - 1) * ms);
const STEADY = every(250);

function outcome(responses: Partial<Outcome['responses']> = {}, rest: Partial<Outcome> = {}): Outcome {
  const steady = { writes: STEADY, 'linearizable reads': STEADY, 'lease renewals': STEADY, 'watch events': STEADY };
  return { responses: { ...steady, ...responses }, keptLease: true, writesLost: 0, membersDown: 0, ...rest };
}

test.each(REQUEST_KINDS)('a pair of faults fails if etcd serves %s and Keel does not', (kind) => {
  const silent = outcome({ [kind]: [] });
  expect(judgePair(silent, outcome())).toEqual([`etcd serves ${kind} and Keel does not`]);
  expect(judgePair(silent, silent)).toEqual([]);
  expect(judgePair(outcome(), silent)).toEqual([]);
});

test('slow responses count as service, but a single burst and responses outside the window do not', () => {
  const findings = (writes: number[]) => judgePair(outcome({ writes }), outcome());
  expect(findings(every(4000))).toEqual([]);
  expect(findings(STEADY.filter((at) => at < 2000))).toHaveLength(1);
  expect(findings(STEADY.filter((at) => at < 0 || at > WINDOW_MS))).toHaveLength(1);
});

test('etcd excuses a lost lease and a member that stays down, but never a lost write', () => {
  const harmed = outcome({}, { keptLease: false, membersDown: 1, writesLost: 1 });
  expect(judgePair(harmed, outcome())).toEqual([
    'Keel loses a lease that etcd keeps',
    'a member of Keel does not recover',
    LOST_WRITES,
  ]);
  expect(judgePair(harmed, harmed)).toEqual([LOST_WRITES]);
});

test('a finding counts after three runs in a row, and a lost write counts at once', () => {
  expect(confirmed([])).toBeUndefined();
  expect(confirmed([[]])).toEqual([]);
  expect(confirmed([['a'], ['a']])).toBeUndefined();
  expect(confirmed([['a'], ['b']])).toEqual([]);
  expect(confirmed([['a', 'b'], ['a', 'b'], ['a']])).toEqual(['a']);
  expect(confirmed([['a'], [LOST_WRITES]])).toEqual([LOST_WRITES]);
});
