import type { Clock } from '../../../base/util/interfaces/env.js';
import { decodeInternalRequest, encodeInternalRequest, InternalKind } from '../../../base/wire/index.js';
import type { Identity } from '../../auth/index.js';
import { NOBODY } from '../../auth/index.js';
import type { PeerHub } from '../../peer/index.js';
import type { Raft } from '../../raft/index.js';
import { EntryType } from '../../raft/index.js';
import type { CallContext, Completion, Refused } from '../api.js';
import { refusal, ServerError } from '../errors.js';
import type { RequestIds } from '../ids.js';
import type { Proposals } from '../replication/proposals.js';
import { isUrgentKind } from '../replication/proposals.js';
import type { Results } from '../state/results.js';
import type { AuthGate } from './auth-gate.js';
import { timeoutCause } from './connectivity.js';
import type { QuotaQueue, QuotaQueueParts } from './quota-queue.js';

export interface ProposerParts {
  readonly raft: Raft;
  readonly hub: PeerHub;
  readonly clock: Clock;
  readonly ids: RequestIds;
  readonly proposals: Proposals;
  readonly gate: AuthGate;
  readonly agreement: QuotaQueueParts['agreement'];
  /** Undefined without --adaptive-compaction. */
  readonly quotaQueue: QuotaQueue | undefined;
  readonly reads: { whenCurrent(refused: Refused, go: () => void): void };
  readonly wake: () => void;
}

export interface ProposerLimits {
  readonly maxRequestBytes: number;
  /** Proposals are refused while more entries than this are committed but not applied. */
  readonly maxApplyGap: number;
  /** PriorityRequest: LeaseRevoke is accepted up to twice `maxApplyGap`. */
  readonly priorityRequest?: boolean;
  readonly requestTimeoutMs: number;
  readonly electionMs: number;
}

/** Encodes requests as log entries, and queues them for the pump. */
export class Proposer {
  readonly #parts: ProposerParts;
  readonly #limits: ProposerLimits;
  #open = true;
  /** When the current leader became known; ms, monotonic. Used to find the cause of a timeout. */
  #leaderElectedAt = Number.NEGATIVE_INFINITY;
  /** The last entry that `#findCommitted` has looked at. */
  #searchedIndex = 0;

  constructor(parts: ProposerParts, limits: ProposerLimits) {
    this.#parts = parts;
    this.#limits = limits;
  }

  get open(): boolean {
    return this.#open;
  }

  /**
   * @param ctx the caller (requests/auth-gate.ts); null for the member's own proposals, which are always permitted
   * @param cost the room in the quota for which the request waits, in bytes
   */
  propose<K extends keyof Results>(
    kind: K,
    body: Buffer,
    done: Completion<Results[K]>,
    ctx: CallContext | null = null,
    cost = 0,
  ): void {
    const { gate, agreement } = this.#parts;
    if (ctx !== null && (gate.enabled || agreement.screens(kind))) this.#screen(kind, body, done, ctx, cost, false);
    else this.#proposeAs(NOBODY, kind, body, done, ctx, cost);
  }

  /**
   * Proposes a request in its caller's name, unless it must stay out of the log. Before it refuses, catches up and checks again, so that
   * the refusal is based on the current state, like a refusal at apply.
   */
  #screen(
    kind: number,
    body: Buffer,
    done: Completion<never>,
    ctx: CallContext,
    cost: number,
    isCurrent: boolean,
  ): void {
    const { gate, agreement, reads } = this.#parts;
    gate.identify(ctx, done, (who) => {
      const request = { id: 0n, username: who.username, authRevision: who.revision, kind, body };
      const refused = gate.refusalOf(request) ?? (agreement.screens(kind) ? agreement.refusalOf(request) : null);
      if (!isCurrent && (refused !== null || gate.needsCurrentUsers(ctx, request))) {
        reads.whenCurrent(done, () => this.#screen(kind, body, done, ctx, cost, true));
      } else if (refused === null) this.#proposeAs(who, kind, body, done, ctx, cost);
      else done.fail(refused);
    });
  }

  #proposeAs(
    who: Identity,
    kind: number,
    body: Buffer,
    done: Completion<never>,
    ctx: CallContext | null,
    cost: number,
  ): void {
    if (!this.#open) return done.fail(refusal('ERR_STOPPED'));
    const { raft, proposals, ids, clock, wake, quotaQueue } = this.#parts;
    const isUrgent = isUrgentKind(kind);
    const { maxApplyGap, priorityRequest } = this.#limits;
    const gapMax = priorityRequest === true && kind === InternalKind.LEASE_REVOKE ? 2 * maxApplyGap : maxApplyGap;
    // Writes that wait for room must not crowd out the deletes that make room.
    const hasPriority = isUrgent || (quotaQueue !== undefined && cost === 0 && quotaQueue.waiting.size > 0);
    if (raft.commitIndex - raft.appliedIndex > gapMax || (ctx !== null && proposals.isFull(hasPriority))) {
      return done.fail(refusal('ERR_TOO_MANY_REQUESTS'));
    }
    const id = ids.next();
    const data = encodeInternalRequest(ids.full(id), who.username, who.revision, kind, body);
    const limit = this.#limits.maxRequestBytes;
    if (data.length > limit) return done.fail(Object.assign(new ServerError('ERR_REQUEST_TOO_LARGE'), { limit }));
    const now = clock.now();
    if (quotaQueue === undefined || cost === 0) {
      proposals.add(id, data, done, now, ctx, isUrgent, kind);
    } else {
      const write = { id, kind, data, cost, isInFlight: false };
      proposals.hold(id, data, quotaQueue.track(write, done), now, ctx, isUrgent, kind);
      quotaQueue.add(write, now);
    }
    wake();
  }

  /** Fails the proposals that were not applied in time. */
  tick(now: number): void {
    this.#findCommitted();
    this.#parts.proposals.expire(now, this.#limits.requestTimeoutMs, (start) => this.#cause(start));
  }

  /** Finds this member's proposals among the entries that wait for the apply, so that their timeout is not blamed on the quorum. */
  #findCommitted(): void {
    const { raft, proposals, ids } = this.#parts;
    if (proposals.pendingCount === 0) return;
    const first = Math.max(raft.appliedIndex + 1, raft.log.firstIndex, this.#searchedIndex + 1);
    for (const [index, at] of proposals.commitTimes.from(first)) {
      this.#searchedIndex = index;
      const entry = raft.log.at(index);
      if (entry.type !== EntryType.NORMAL) continue;
      const { id } = decodeInternalRequest(entry.data);
      if (ids.isOwn(id)) proposals.committed(ids.low48(id), at);
    }
  }

  #cause(start: number): ServerError {
    const times = { start, electedAt: this.#leaderElectedAt, electionMs: this.#limits.electionMs };
    return timeoutCause(this.#parts.raft, this.#parts.hub, times);
  }

  leaderChanged(now: number): void {
    this.#leaderElectedAt = now;
  }

  /** Refuses pending and further proposals. */
  close(): void {
    this.#open = false;
    this.#parts.proposals.failAll(refusal('ERR_STOPPED'));
  }
}
