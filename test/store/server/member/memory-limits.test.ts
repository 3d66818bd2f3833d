/** The limits that a member derives from its memory budget. */

import { expect, test } from 'vitest';
import { poolsOf } from '../../../../src/base/memory/index.js';
import { PutRequest, RangeRequest } from '../../../../src/base/wire/index.js';
import type { RangeResult } from '../../../../src/store/mvcc/index.js';
import type { Completion, Member } from '../../../../src/store/server/index.js';
import { NO_DEADLINE, Serving } from '../requests/members-support.js';

const BUDGET = 2_000_000;
const POOLS = poolsOf({ memoryBudget: BUDGET });
const VALUE_BYTES = 10_000;

function serving(memoryBudget: number): Serving {
  return new Serving({ size: 1, config: { memoryBudget }, tuning: { readPieceBytes: VALUE_BYTES } });
}

function put(member: Member, i: number, done: Completion<unknown>): void {
  const request = PutRequest.make({ key: `k${i}`, value: Buffer.alloc(VALUE_BYTES) });
  member.put(request, PutRequest.encode(request), NO_DEADLINE, done);
}

/** Sends writes all at once. @returns 'ok' or the code of the error for each */
function putAtOnce(cluster: Serving, count: number): string[] {
  const outcomes = Array.from({ length: count }, () => 'no answer');
  cluster.lead.enter((member) => {
    for (const i of outcomes.keys()) {
      put(member, i, { ok: () => (outcomes[i] = 'ok'), fail: (err) => (outcomes[i] = err.code) });
    }
  });
  cluster.run(5000, () => !outcomes.includes('no answer'));
  return outcomes;
}

test('writes are refused while the pending ones fill their share of the budget, and taken again afterwards', () => {
  const fitting = Math.ceil(POOLS.requests / VALUE_BYTES);
  const taken = (count: number) => Array(count).fill('ok');
  const cluster = serving(BUDGET);
  expect(putAtOnce(cluster, fitting + 1)).toEqual([...taken(fitting), 'ERR_TOO_MANY_REQUESTS']);
  expect(putAtOnce(cluster, fitting)).toEqual(taken(fitting));
  expect(putAtOnce(serving(0), fitting + 1)).toEqual(taken(fitting + 1));
});

test.each([
  ['without a budget all run at once', 0, [3]],
  ['with a small budget each waits for the chunk before it to be sent', BUDGET / 2, [1, 1, 1]],
])('of three long lists, %s', (_, budget, rounds) => {
  const cluster = serving(budget);
  for (let i = 0; i < 60; i++) expect(cluster.call(cluster.lead, (member, done) => put(member, i, done))).toBe('ok');
  const answers: RangeResult[] = [];
  const ok = (answer: RangeResult) => answer.large?.next(() => answers.push(answer));
  const done = { ok, fail: (err: Error) => expect.fail(err.message) };
  const all = RangeRequest.make({ key: 'k', rangeEnd: 'l' });
  cluster.lead.enter((member) => {
    for (let i = 0; i < 3; i++) member.range(all, { ...NO_DEADLINE, delivery: 'streamed' }, done);
  });
  for (const running of rounds) {
    cluster.run(100);
    expect(answers).toHaveLength(running);
    for (const answer of answers.splice(0)) answer.large?.close();
  }
});
