import { majority } from '../../../base/util/majority.js';
import type { PeerHub } from '../../peer/index.js';
import type { Raft } from '../../raft/index.js';
import type { ServerError } from '../errors.js';
import { refusal } from '../errors.js';

/**
 * Picks the error for a proposal that was sent and not applied in time: either a leader was lost around then, or the connection to the
 * leader or to the quorum was lost. Same rules as etcd's parseProposeCtxErr.
 * @param times.start time of the proposal, ms monotonic
 * @param times.electedAt time at which the current leader was elected
 */
export function timeoutCause(
  raft: Raft,
  hub: PeerHub,
  times: { start: number; electedAt: number; electionMs: number },
): ServerError {
  const { start, electedAt, electionMs } = times;
  if (start > electedAt - 2 * electionMs && start < electedAt) return refusal('ERR_TIMEOUT_LEADER_FAIL');
  const connected = (id: bigint): boolean => {
    const since = hub.activeSince(id);
    return id === raft.id || (since >= 0 && since <= start);
  };
  if (raft.leader === raft.id) {
    const { voters } = raft.confState;
    if (voters.filter(connected).length < majority(voters.length)) return refusal('ERR_TIMEOUT_CONNECTION_LOST');
  } else if (raft.leader !== 0n && !connected(raft.leader)) {
    return refusal('ERR_TIMEOUT_CONNECTION_LOST');
  }
  return refusal('ERR_TIMEOUT');
}
