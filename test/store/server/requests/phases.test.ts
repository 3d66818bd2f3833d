import { expect, test } from 'vitest';
import { InternalKind } from '../../../../src/base/wire/index.js';
import { EntryType } from '../../../../src/store/raft/index.js';
import { Phases } from '../../../../src/store/server/phases.js';
import { Proposals } from '../../../../src/store/server/replication/proposals.js';
import { Proposer } from '../../../../src/store/server/requests/proposer.js';

/** A write that was queued at 10 ms, with a deadline at 500 ms. If it is committed, its index is 2. */
function queuedWrite() {
  const proposals = new Proposals();
  const phases = new Phases();
  const log: Buffer[] = [Buffer.alloc(0)];
  const entryAt = (index: number) => ({ type: EntryType.NORMAL, data: log[index - 1] });
  const parts = {
    proposals,
    raft: { commitIndex: 0, appliedIndex: 0, log: { firstIndex: 1, at: entryAt } },
    ids: { next: () => 7, full: BigInt, low48: Number, isOwn: (id: bigint) => id === 7n },
    clock: { now: () => 10 },
    gate: { enabled: false },
    agreement: { screens: () => false },
    wake: () => {},
  };
  const limits = { maxRequestBytes: 1000, maxApplyGap: 10, requestTimeoutMs: 7000, electionMs: 1000 };
  const proposer = new Proposer(parts as never, limits);
  proposer.propose(InternalKind.PUT, Buffer.alloc(0), { ok: () => {}, fail: () => {} }, { deadline: 500, phases });
  return {
    proposals,
    proposer,
    submit: (now: number, term: number) => log.splice(1, 1, proposals.take(1000, now, term)[0]!.data),
    durations: (end: number) => Object.fromEntries(phases.until(end).map((one) => [one.name, one.end - one.start])),
  };
}

test('the wait for the apply begins with the commit of the entry, however far the apply is behind', () => {
  const { proposals, submit, durations } = queuedWrite();
  submit(11, 1);
  for (const index of [1, 2, 3]) proposals.commitTimes.note(index, 0, 20 * index);
  proposals.applied(7, 2);
  expect(durations(100)).toEqual({ wait_for_leader: 1, wait_for_quorum: 29, apply: 60 });
});

test('a committed write that misses its deadline has waited for the apply', () => {
  const { proposals, proposer, submit, durations } = queuedWrite();
  submit(11, 1);
  proposals.commitTimes.note(2, 0, 20);
  proposer.tick(500);
  expect(proposals.pendingCount).toBe(0);
  expect(durations(500)).toEqual({ wait_for_leader: 1, wait_for_quorum: 9, apply: 480 });
});

test('a write that was lost with its leader has waited for a leader all the time', () => {
  const { proposals, submit, durations } = queuedWrite();
  submit(11, 1);
  expect(durations(100)).toEqual({ wait_for_leader: 1, wait_for_quorum: 89 });
  proposals.repeatLost(2);
  expect(durations(200)).toEqual({ wait_for_leader: 190 });
});
