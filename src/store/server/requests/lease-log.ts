import {
  encodeInternalRequest,
  InternalKind,
  LeaseCheckpointRequest,
  LeaseRevokeRequest,
} from '../../../base/wire/index.js';
import type { AuthStore } from '../../auth/index.js';
import { ROOT } from '../../auth/index.js';
import type { Checkpoint } from '../../lease/index.js';
import type { Raft } from '../../raft/index.js';
import type { Completion } from '../api.js';
import type { RequestIds } from '../ids.js';
import type { Proposer } from './proposer.js';

export interface LeaseLogParts {
  readonly raft: Raft;
  readonly auth: AuthStore;
  readonly ids: RequestIds;
  readonly proposer: Proposer;
  readonly wake: () => void;
}

/** Leader: proposes the lease entries that no client asks for, which are revokes of expired leases and checkpoints. */
export class LeaseLog {
  readonly #parts: LeaseLogParts;

  constructor(parts: LeaseLogParts) {
    this.#parts = parts;
  }

  /** Whether raft would drop a proposal, because leadership is being transferred. */
  get isBlocked(): boolean {
    return this.#parts.raft.status().leadTransferee !== 0n;
  }

  /** Proposes LeaseRevoke to our own log only; never forwarded to another leader. */
  revoke(id: bigint): void {
    this.#proposeHere(InternalKind.LEASE_REVOKE, LeaseRevokeRequest.encode({ id }));
  }

  /** Proposes LeaseCheckpoint to our own log only: the leases of a deposed leader may have been renewed since. */
  checkpoint(checkpoints: readonly Checkpoint[]): void {
    this.#proposeHere(InternalKind.LEASE_CHECKPOINT, LeaseCheckpointRequest.encode({ checkpoints } as never));
  }

  /** Proposes to reset the checkpoint of a lease to its full TTL; `done` is called when that is applied. */
  clearCheckpoint(id: bigint, done: Completion<unknown>): void {
    const body = LeaseCheckpointRequest.encode({ checkpoints: [{ id, remainingTtl: 0 }] });
    this.#parts.proposer.propose(InternalKind.LEASE_CHECKPOINT, body, done);
  }

  /** Never forwards: a lease that expired on a deposed leader may have been renewed since. */
  #proposeHere(kind: number, body: Buffer): void {
    const { raft, auth, ids, wake } = this.#parts;
    // With auth enabled, this entry is checked too, so propose it as root.
    const [name, authRevision] = auth.enabled ? [ROOT, auth.revision] : ['', 0];
    const data = encodeInternalRequest(ids.full(ids.next()), name, authRevision, kind, body);
    raft.propose([data]);
    wake();
  }
}
