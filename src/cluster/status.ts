import type { Fault } from './faults.js';
import { describeFault } from './faults.js';
import type { ListedMember } from './member-channel.js';
import type { ProcessState } from './member-process.js';

/** The output of `keel cluster status --json`. Scripts read it, so its fields stay. */
export interface ClusterStatus {
  /** The process of `keel cluster up`. */
  readonly pid: number;
  /** Null if no leader reaches a quorum. `term` and `revision` are the leader's. */
  readonly leader: string | null;
  readonly term: number | null;
  readonly revision: number | null;
  readonly members: readonly MemberStatus[];
  /** The members that the cluster has beside those of the file. Unless they run elsewhere, the quorum lacks their votes. */
  readonly otherMembers: readonly ListedMember[];
  readonly faults: readonly Fault[];
}

/** The fields from `id` on are the member's own view, and are null if it does not answer. */
export interface MemberStatus {
  readonly name: string;
  readonly state: ProcessState | 'paused' | 'unreachable';
  readonly pid: number | null;
  readonly clientUrls: readonly string[];
  readonly peerUrls: readonly string[];
  readonly dataDir: string;
  readonly id: string | null;
  readonly role: 'leader' | 'follower' | 'learner' | 'leaderless' | null;
  readonly term: number | null;
  readonly revision: number | null;
  /** The number of the leader's committed entries that the member has not applied. */
  readonly lag: number | null;
}

/** `leader infra1, term 2, revision 7 | infra2 lag 0 | infra3 down | faults: infra2 has slow links (+100ms)` */
export function statusLine({ leader, term, revision, members, otherMembers, faults }: ClusterStatus): string {
  const parts = [leader === null ? 'no leader' : `leader ${leader}, term ${term}, revision ${revision}`];
  for (const { name, state, role, lag } of members) {
    if (name === leader) continue;
    let progress: string = state;
    if (state === 'up' && role === 'leaderless') progress = 'has no leader';
    else if (state === 'up' && lag !== null) progress = `lag ${lag}`;
    parts.push(`${name} ${progress}${role === 'learner' ? ' (learner)' : ''}`);
  }
  for (const { name, peerUrls } of otherMembers) parts.push(`${name || peerUrls.join()} not in the file`);
  if (faults.length > 0) parts.push(`faults: ${faults.map(describeFault).join('; ')}`);
  return parts.join(' | ');
}

/** Decides which statuses the terminal shows: a change of the leader, a state or a fault, and a member that has caught up. */
export class StatusNews {
  readonly #caughtUp = new Set<string>();
  readonly #patientUntil: number;
  #last = '';

  /** @param patientUntil until this time, the first status waits for all members to catch up */
  constructor(patientUntil: number) {
    this.#patientUntil = patientUntil;
  }

  get hasBegun(): boolean {
    return this.#last !== '';
  }

  isNews({ leader, members, faults }: ClusterStatus): boolean {
    for (const { name, state, role, lag } of members) {
      if (state !== 'up' || role === 'leaderless') this.#caughtUp.delete(name);
      else if (lag === 0) this.#caughtUp.add(name);
    }
    if (!this.hasBegun && Date.now() < this.#patientUntil && this.#caughtUp.size < members.length) return false;
    const states = members.map(({ name, state, role }) => [name, state, role === 'learner', this.#caughtUp.has(name)]);
    const before = this.#last;
    this.#last = JSON.stringify([leader, states, faults]);
    return this.#last !== before;
  }
}
