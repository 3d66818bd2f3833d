import type { CallContext, Completion } from '../api.js';

/** Proposal of this member whose caller waits for the outcome. */
export interface PendingProposal<T = unknown> {
  readonly done: Completion<T>;
  /** The caller; null for the member's own proposals. */
  readonly ctx: CallContext | null;
}

/** This member's proposals, as the code that applies entries sees them. */
export interface OwnProposals {
  /** Removes and returns the proposal whose entry, at `index`, is being applied. @param id low 48 bits of the request's id */
  applied(id: number, index?: number): PendingProposal | undefined;
}
