import { majority } from '../../../base/util/majority.js';
import type { ServerError } from '../errors.js';
import { refusal } from '../errors.js';
import type { Membership } from '../state/membership.js';

/** A voter counts as connected only once its connection is this old, ms (etcd: HealthInterval). */
export const HEALTH_MS = 5000;

/** Input of the checks. `activeSince` is PeerHub's. */
export interface ClusterHealth {
  readonly memberId: bigint;
  readonly membership: Membership;
  activeSince(id: bigint): number;
}

/** Check to run for a change; `any`: none. */
export type StrictRule = 'add' | 'add-learner' | 'remove' | 'promote' | 'any';

/**
 * --strict-reconfig-check: refuses a change that might cost the cluster its quorum, as etcd does. Counts only the connections
 * that this member sees; raft itself would accept the change.
 * @param before time before which a connection must have been made to count
 */
export function strictRefusal(rule: StrictRule, view: ClusterHealth, id: bigint, before: number): ServerError | null {
  switch (rule) {
    case 'add':
    case 'add-learner':
      return mayAdd(view, rule === 'add-learner', before);
    case 'remove':
      return mayRemove(view, id, before);
    case 'promote':
      return mayPromote(view);
    default:
      return null;
  }
}

function mayAdd(view: ClusterHealth, isLearner: boolean, before: number): ServerError | null {
  const voters = voterIds(view);
  if (!isLearner && !canGrow(voters.length, started(view, voters))) return refusal('ERR_NOT_ENOUGH_STARTED');
  if (voters.length === 1) return null;
  return connected(view, voters, before) < majority(voters.length + 1) ? refusal('ERR_UNHEALTHY') : null;
}

function mayRemove(view: ClusterHealth, id: bigint, before: number): ServerError | null {
  if (view.membership.get(id)?.isLearner === true) return null;
  const voters = voterIds(view);
  const left = voters.filter((voter) => voter !== id);
  if (started(view, left) < majority(left.length)) return refusal('ERR_NOT_ENOUGH_STARTED');
  // Removing a disconnected voter leaves the number of connected voters unchanged.
  if (id !== view.memberId && view.activeSince(id) < 0) return null;
  const needed = 1 + Math.floor((voters.length - 1) / 2);
  return connected(view, voters, before) - 1 < needed ? refusal('ERR_UNHEALTHY') : null;
}

/** The learner counts as started: it has caught up. */
function mayPromote(view: ClusterHealth): ServerError | null {
  const voters = voterIds(view);
  return started(view, voters) + 1 < majority(voters.length + 1) ? refusal('ERR_NOT_ENOUGH_STARTED') : null;
}

function canGrow(voters: number, running: number): boolean {
  // A cluster of one member must be able to grow.
  return (voters === 1 && running === 1) || running >= majority(voters + 1);
}

function voterIds({ membership }: ClusterHealth): bigint[] {
  return membership.all().flatMap((member) => (member.isLearner ? [] : [member.id]));
}

/** Counts the members that have been started, which shows in their published names. */
function started({ membership }: ClusterHealth, ids: readonly bigint[]): number {
  return ids.filter((id) => membership.get(id)?.name !== '').length;
}

function connected(view: ClusterHealth, ids: readonly bigint[], before: number): number {
  return ids.filter((id) => {
    const since = view.activeSince(id);
    return id === view.memberId || (since >= 0 && since < before);
  }).length;
}
