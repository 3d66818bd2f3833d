import { CompactionRequest } from '../../../base/wire/index.js';
import type { Completion, Member } from '../../../store/server/index.js';
import { AS_ROOT } from '../../caller.js';
import { send } from '../workload/requests.js';

/** A request that a member must answer while a quorum works. None changes a key. */
export interface RequiredCall {
  /** End of the sentence "m1 has not ...". */
  readonly text: string;
  /** Round trips that it needs within the request timeout, if the member and the leader are both far away. */
  readonly roundTrips: number;
  /** Time that it may take beyond the limit for all progress, ms. */
  readonly extraMs?: number;
  ask(member: Member, done: Completion<unknown>): void;
}

const NO_KEY = 'no such key';

/** Takes a refusal that was decided in the log for an answer. */
function orRefused(done: Completion<unknown>, ...codes: string[]): Completion<unknown> {
  return { ok: (value) => done.ok(value), fail: (err) => (codes.includes(err.code) ? done.ok(null) : done.fail(err)) };
}

export const REQUIRED_CALLS: readonly RequiredCall[] = [
  {
    text: 'committed a write',
    roundTrips: 2,
    ask: (member, done) =>
      send(member, { kind: 'delete', key: NO_KEY, rangeEnd: '', prev: false }, orRefused(done, 'ERR_CORRUPT')),
  },
  {
    text: 'served a linearizable read',
    // The round in flight ends first.
    roundTrips: 4,
    ask: (member, done) =>
      send(member, { kind: 'range', key: NO_KEY, rangeEnd: '', revision: 0, serializable: false }, done),
  },
  {
    text: 'answered a renewal',
    roundTrips: 3,
    ask: (member, done) => member.leaseRenew(1n, AS_ROOT, done),
  },
  {
    text: 'ended a compaction',
    roundTrips: 2,
    // It may wait 10 s for the memory that keeps late watchers, and so may the compaction that runs before it.
    extraMs: 20_000,
    ask(member, done) {
      const req = { revision: Math.max(1, member.revision - 10), physical: false };
      const deleted = { ...done, ok: () => member.inside.mvcc.onCompacted(() => done.ok(null)) };
      member.compact(req, CompactionRequest.encode(req), AS_ROOT, orRefused(deleted, 'ERR_COMPACTED', 'ERR_CORRUPT'));
    },
  },
  {
    text: 'ended a change of members',
    roundTrips: 3,
    ask: (member, done) => member.memberUpdate(member.memberId, member.config.advertisePeerUrls, AS_ROOT, done),
  },
];
