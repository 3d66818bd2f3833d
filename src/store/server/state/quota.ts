import type { PutRequest, RequestOp, TxnRequest } from '../../../base/wire/index.js';
import { OpKind } from '../../../base/wire/index.js';
import type { AlarmRequest, Completion } from '../api.js';
import type { ServerError } from '../errors.js';
import { refusal } from '../errors.js';
import type { Alarms } from './alarms.js';
import { AlarmAction, AlarmType } from './alarms.js';

/** Upper estimate of the bytes that a request adds to the database, as in etcd's quota.go. */
export const GRANT_COST = 64;
const PUT_COST = 256;

export function putCost({ key, value }: Pick<PutRequest, 'key' | 'value'>): number {
  return PUT_COST + key.length + value.length;
}

/** Cost of the more expensive branch, including nested transactions; 0 without puts. */
export function txnCost({ success, failure }: Pick<TxnRequest, 'success' | 'failure'>): number {
  return Math.max(branchCost(success), branchCost(failure));
}

function branchCost(ops: readonly RequestOp[]): number {
  let cost = 0;
  for (const { kind, request } of ops) {
    if (kind === OpKind.PUT) cost += putCost(request);
    else if (kind === OpKind.TXN) cost += txnCost(request);
  }
  return cost;
}

/** Fraction of the quota below which --auto-defrag clears the alarm. With less room, the next writes would raise the alarm again. */
export const ROOM_BELOW = 0.95;

export interface QuotaView {
  readonly memberId: bigint;
  /** Bytes of the database: the high-water mark since the last defragmentation, or with --auto-defrag the bytes in use. */
  readonly size: number;
  /** Whether this member clears its alarm as soon as it `hasRoom`. */
  readonly clearsAlarm?: boolean;
  /** Whether the early compactor decides between a compaction and the alarm (--adaptive-compaction). */
  readonly compactsEarly?: boolean;
  /** Proposes the alarm through the log. */
  proposeAlarm(request: AlarmRequest, done: Completion<unknown>): void;
}

/**
 * Quota of this member's database. Members differ in size, since each compacts at its own pace, so the quota decides only
 * whether to propose a write and whether to raise NOSPACE. Writes are refused cluster-wide by that alarm, which is replicated.
 */
export class Quota {
  /** The quota in bytes, or Infinity if there is none. */
  readonly limit: number;
  /** Whether the early compactor has yet to judge a write that was applied above the quota. It resets this. */
  wasExceeded = false;
  readonly #view: QuotaView;
  readonly #alarms: Alarms;
  /** The calls to refuse once the proposed alarm is raised. It is null while no alarm is proposed. */
  #waiting: Completion<never>[] | null = null;

  constructor(limit: number, view: QuotaView, alarms: Alarms) {
    this.limit = limit;
    this.#view = view;
    this.#alarms = alarms;
  }

  /** Bytes that count against the quota. */
  get size(): number {
    return this.#view.size;
  }

  get hasRoom(): boolean {
    return this.#view.size < ROOM_BELOW * this.limit;
  }

  has(cost: number): boolean {
    return cost === 0 || this.#view.size + cost < this.limit;
  }

  /**
   * Checks a request before it is validated. If the request does not fit, `done` fails once NOSPACE is raised.
   * @returns whether there is room, or the request may wait for room (requests/quota-queue.ts)
   */
  admits(cost: number, done: Completion<never>): boolean {
    if (this.has(cost)) return true;
    if (this.#view.compactsEarly && !this.#alarms.noSpace) return true;
    this.#raise(done);
    return false;
  }

  /**
   * Raises NOSPACE after a write was applied above the quota. With --adaptive-compaction the early compactor decides instead: the write's
   * member had room for it, but cannot count the writes in flight at other members, or know how far they have compacted.
   */
  appliedAbove(): void {
    if (this.#view.compactsEarly) this.wasExceeded = true;
    else this.exceeded(null);
  }

  /** Raises NOSPACE unless it is raised already, and then fails `done`. */
  exceeded(done: Completion<never> | null): void {
    if (this.#alarms.noSpace) done?.fail(refusal('ERR_NO_SPACE'));
    else this.#raise(done);
  }

  #raise(done: Completion<never> | null): void {
    // Refuse without an alarm if only this request is too large. The alarm would be cleared at once, and raised again by each retry.
    if (this.#view.clearsAlarm && this.hasRoom) return done?.fail(refusal('ERR_NO_SPACE'));
    if (this.#waiting !== null) {
      if (done !== null) this.#waiting.push(done);
      return;
    }
    this.#waiting = done === null ? [] : [done];
    const refuseWaiting = (): void => {
      const waiting = this.#waiting ?? [];
      this.#waiting = null;
      for (const done of waiting) done.fail(refusal('ERR_NO_SPACE'));
    };
    const { memberId } = this.#view;
    const request = { action: AlarmAction.ACTIVATE, memberId, alarm: AlarmType.NOSPACE };
    this.#view.proposeAlarm(request, { ok: refuseWaiting, fail: (_: ServerError) => refuseWaiting() });
  }
}
