/** A member's facts about its cluster's members, and the actions that a leader can take. `decide.ts` turns the facts into an action. */

import type { ListReport, MembersResponse } from '../../peer/index.js';
import type { Mismatch } from '../metrics.js';
import type { MemberList } from './members-file.js';

export interface Facts {
  readonly ownId: bigint;
  readonly members: readonly MemberFacts[];
  /** Null without --members-file. */
  readonly list: MemberList | null;
  /** Whether the connected members have been asked for their reports. */
  readonly hasAsked: boolean;
  /** The value of --auto-promote. */
  readonly promotesAll: boolean;
  readonly maxLearners: number;
}

export interface MemberFacts {
  readonly id: bigint;
  /** Empty until the member has published itself. */
  readonly name: string;
  readonly peerUrls: readonly string[];
  readonly isLearner: boolean;
  readonly isConnected: boolean;
  /** Whether a learner is ready for promotion. Only a leader knows this. */
  readonly isCaughtUp: boolean;
  /** Null if the member was not asked, or has not answered. */
  readonly report: Report | null;
}

/** The part of a member's response that says which flags it has, and how it runs. */
export type Report = Pick<MembersResponse, 'rejoin' | 'list'>;

export function stateOf({ report }: MemberFacts): ListReport['state'] | 'unknown' {
  return report === null ? 'unknown' : (report.list?.state ?? 'serving');
}

/** A place in the cluster that an empty member may take. It outlasts the member's ID. */
export interface Seat {
  /** Only a list gives names to its seats. */
  readonly name?: string;
  readonly peerUrls: readonly string[];
  readonly isVoter: boolean;
}

export type Change =
  | { readonly kind: 'promote' | 'remove'; readonly member: MemberFacts }
  | { readonly kind: 'update'; readonly member: MemberFacts; readonly peerUrls: readonly string[] };

/** Nothing can be changed now. The text names the cause and the way out. */
export interface Wait {
  readonly kind: 'wait';
  readonly reason: Mismatch;
  readonly text: string;
}

export type Decision = Change | Wait | { readonly kind: 'ask' } | { readonly kind: 'done' };

/** The seat of an empty member, with the member that it replaces. A string is the reason for a refusal. */
export type Admission = { readonly seat: Seat; readonly old: MemberFacts | undefined } | string;
