import { hex } from '../../../base/util/bytes/hex.js';
import type { Completion } from '../api.js';
import { refusal } from '../errors.js';
import type { MemberParts } from '../replication/parts.js';
import type { Transfers } from '../replication/placement/transfers.js';
import type { LeaseExpiry } from './lease-expiry.js';

type MoveLeaderParts = Pick<MemberParts, 'raft' | 'membership' | 'env' | 'config'> & {
  readonly transfers: Transfers;
  readonly leases: Pick<LeaseExpiry, 'isTakingOver'>;
};

const POLL_MS = 10;

/**
 * Transfers leadership to a voter, and answers once it leads. Refused on a follower, as in etcd: the request is not
 * forwarded.
 * @param until ms on the monotonic clock
 */
export function moveLeader(parts: MoveLeaderParts, target: bigint, until: number, done: Completion<void>): void {
  const { raft, membership, env, config } = parts;
  if (!raft.isLeader) return done.fail(refusal('ERR_NOT_LEADER'));
  const member = membership.get(target);
  if (member === undefined || member.isLearner) return done.fail(refusal('ERR_BAD_LEADER_TRANSFEREE'));
  if (parts.leases.isTakingOver) {
    if (env.clock.now() >= until) return done.fail(refusal('ERR_TIMEOUT_LEADER_TRANSFER'));
    return void env.timers.set(POLL_MS, () => moveLeader(parts, target, until, done));
  }
  const log = env.log.with({ caller: 'store/server/requests/move-leader.ts' });
  const fields = { 'current-leader-member-id': hex(raft.id), 'transferee-member-id': hex(target) };
  const start = env.clock.now();
  log.info('leadership transfer starting', fields);
  const result = raft.transferLeadership(target);
  // Raft may not have applied the transferee's promotion yet.
  if (result === 'not-voter') return done.fail(refusal('ERR_BAD_LEADER_TRANSFEREE'));
  parts.transfers.chosen(target);
  const poll = (): void => {
    if (raft.leader === target) {
      log.info('leadership transfer finished', { ...fields, 'took-ms': Math.round(env.clock.now() - start) });
      return done.ok();
    }
    if (env.clock.now() >= until) return done.fail(refusal('ERR_TIMEOUT_LEADER_TRANSFER'));
    env.timers.set(config.heartbeatMs, poll);
  };
  poll();
}
