import type { Message, Ready } from '../../../store/raft/index.js';
import { MessageKind, Role } from '../../../store/raft/index.js';

/** The events of a member at which a fault can be aimed. */
export const RAFT_EVENTS = ['vote', 'ack', 'election', 'commit'] as const;
export type RaftEvent = (typeof RAFT_EVENTS)[number];

/** A candidate's request counts as a vote, since it has voted for itself. */
export function eventOfMessage({ kind, reject }: Message): RaftEvent | null {
  if (reject) return null;
  if (kind === MessageKind.Vote || kind === MessageKind.VoteResp) return 'vote';
  return kind === MessageKind.AppResp ? 'ack' : null;
}

export function eventOfReady(ready: Ready, role: Role): RaftEvent | null {
  if (role !== Role.Leader) return null;
  if (ready.softState !== null) return 'election';
  return ready.committedEntries.length > 0 ? 'commit' : null;
}
