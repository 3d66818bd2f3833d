import type { InternalRequest } from '../../../base/wire/index.js';
import { decodeInternalRequest } from '../../../base/wire/index.js';
import type { Completion } from '../api.js';
import type { ServerError } from '../errors.js';
import type { Proposals } from '../replication/proposals.js';
import type { Alarms } from '../state/alarms.js';
import { alarmRefusal } from '../state/write-guard.js';

export interface QuotaQueueParts {
  readonly alarms: Alarms;
  readonly proposals: Proposals;
  /** Finds the requests that Keel refuses and some etcd would apply. */
  readonly agreement: { screens(kind: number): boolean; refusalOf(request: InternalRequest): ServerError | null };
  readonly quotaHas: (cost: number) => boolean;
  readonly wake: () => void;
}

/** A proposal that adds to the database. */
export interface Write {
  readonly id: number;
  readonly kind: number;
  readonly data: Buffer;
  /** Bytes that the write may add (state/quota.ts). */
  readonly cost: number;
  isInFlight: boolean;
}

/**
 * --adaptive-compaction: holds a write back, before it is proposed, until it fits into the quota beside this member's writes in flight.
 * Writes are released in order, so that small writes cannot starve a large one. A held write is pending in `Proposals`, which bounds its
 * memory and its time. maintenance/early-compactor.ts makes the room, or refuses the write.
 */
export class QuotaQueue {
  readonly #parts: QuotaQueueParts;
  /** The oldest first. */
  readonly #waiting = new Set<Write>();
  #inFlightCost = 0;

  constructor(parts: QuotaQueueParts) {
    this.#parts = parts;
  }

  get waiting(): ReadonlySet<Write> {
    return this.#waiting;
  }

  /** Whether the first write would not fit even without the writes in flight, whose costs are only upper estimates. */
  get needsRoom(): boolean {
    if (this.#waiting.size === 0) return false;
    const [first] = this.#waiting;
    return !this.#parts.quotaHas(first!.cost);
  }

  /** Returns the completion for the write's proposal. It removes the write from this queue's count, however the proposal ends. */
  track(write: Write, done: Completion<never>): Completion<never> {
    return {
      applied: (result) => {
        this.#forget(write);
        done.applied?.(result);
      },
      ok: (result) => {
        this.#forget(write);
        done.ok(result);
      },
      fail: (err) => {
        this.#forget(write);
        done.fail(err);
      },
    };
  }

  /** Adds a write whose proposal is held. */
  add(write: Write, now: number): void {
    if (this.#waiting.size === 0 && this.#fits(write)) this.#propose(write, now);
    else this.#waiting.add(write);
  }

  /** Proposes the waiting writes that fit by now. */
  release(now: number): void {
    const { alarms, agreement, proposals, wake } = this.#parts;
    for (const write of this.#waiting) {
      let refused = alarmRefusal(alarms, write.kind, write.cost);
      if (refused === null && !this.#fits(write)) return;
      // Screen the request again, since it may read a revision that was compacted during the wait.
      if (agreement.screens(write.kind)) refused ??= agreement.refusalOf(decodeInternalRequest(write.data));
      this.#waiting.delete(write);
      if (refused === null) this.#propose(write, now);
      else proposals.refuse(write.id, refused);
      wake();
    }
  }

  /** Removes a waiting write. @returns the completion by which the caller must fail it */
  reject(write: Write): Completion<never> {
    this.#waiting.delete(write);
    return { ok: () => {}, fail: (err) => this.#parts.proposals.refuse(write.id, err) };
  }

  #fits({ cost }: Write): boolean {
    return this.#parts.quotaHas(this.#inFlightCost + cost);
  }

  #propose(write: Write, now: number): void {
    write.isInFlight = true;
    this.#inFlightCost += write.cost;
    this.#parts.proposals.release(write.id, now);
  }

  #forget(write: Write): void {
    if (write.isInFlight) this.#inFlightCost -= write.cost;
    else this.#waiting.delete(write);
    write.isInFlight = false;
  }
}
