import type { TimerHandle, Timers } from '../../../base/util/interfaces/env.js';
import type { AuthGuard, ServerError } from '../../server/index.js';
import type { StreamCall } from '../call.js';
import type { Status } from '../errors.js';
import { Code, statusOf } from '../errors.js';

/** Time for which a stream waits for its access to come back, as after a revoke with a new grant, ms. */
export const ACCESS_WAIT_MS = 2000;

/** What a stream sends data from: each of its watchers, or the call as a whole. */
export interface Sources<T> {
  all(): Iterable<T>;
  /** Returns why the caller may not read the source now, or null. */
  refusalOf(source: T): ServerError | null;
  /** A paused source sends nothing, and keeps its position. */
  setPaused(source: T, isPaused: boolean): void;
  /** Ends a paused source, whose access has not come back. */
  end(source: T, err: ServerError): void;
}

export interface AccessContext {
  /** --auth-recheck-watches. Without it, a stream keeps the access that it began with, as in etcd. */
  readonly recheckWatches: boolean;
  readonly timers: Timers;
}

/** Whether a new login may bring the access back. It cannot bring back a permission. */
export function needsLogin(err: ServerError): boolean {
  return err.code !== 'ERR_PERMISSION_DENIED';
}

/**
 * Returns the status that ends a stream without access. Clients resume a stream only after UNAVAILABLE, and Go's logs in before it does.
 * Keel's client goes by the text.
 */
export function statusOfLoss(err: ServerError): Status {
  return needsLogin(err) ? { code: Code.UNAVAILABLE, message: statusOf(err).message } : statusOf(err);
}

/**
 * Keeps an open stream within what its caller may read. The check runs within the apply of each change of users or roles, and before the
 * keys of a snapshot are loaded. So a source is paused before any later write can reach it.
 */
export class StreamAccess<T> {
  readonly #guard: AuthGuard;
  readonly #call: StreamCall;
  readonly #timers: Timers;
  readonly #sources: Sources<T>;
  readonly #listener: { end(): void } | null;
  /** The paused sources, each with the timer that it shares with all that lost their access in the same change. */
  readonly #paused = new Map<T, TimerHandle>();

  constructor(call: StreamCall, { recheckWatches, timers }: AccessContext, sources: Sources<T>) {
    this.#guard = call.member.guard;
    this.#call = call;
    this.#timers = timers;
    this.#sources = sources;
    this.#listener = recheckWatches ? this.#guard.onRulesChanged(() => this.#check()) : null;
  }

  get hasPaused(): boolean {
    return this.#paused.size > 0;
  }

  /**
   * Makes the stream keep its token's login. Call it whenever a request of the stream has been permitted, since this member may not have
   * known the login when the stream was opened, and the token may have expired by the next check.
   */
  keepLogin(): void {
    const call = this.#call;
    if (call.identity.login !== null || call.token === undefined) return;
    const identity = this.#guard.identityOf(call);
    if (identity.login !== null) call.identity = identity;
  }

  /** Call it when a source has ended for another reason. */
  forget(source: T): void {
    this.#paused.delete(source);
  }

  close(): void {
    this.#listener?.end();
    for (const timer of new Set(this.#paused.values())) this.#timers.clear(timer);
    this.#paused.clear();
  }

  #check(): void {
    this.keepLogin();
    const lost: T[] = [];
    for (const source of this.#sources.all()) {
      const hasAccess = this.#sources.refusalOf(source) === null;
      if (!hasAccess && !this.#paused.has(source)) lost.push(source);
      else if (hasAccess && this.#paused.delete(source)) this.#sources.setPaused(source, false);
    }
    if (lost.length === 0) return;
    const timer = this.#timers.set(ACCESS_WAIT_MS, () => this.#endWait(lost, timer));
    for (const source of lost) {
      this.#paused.set(source, timer);
      this.#sources.setPaused(source, true);
    }
  }

  #endWait(lost: readonly T[], timer: TimerHandle): void {
    // A member that lags may have applied `auth enable`, and only then the login of the stream's token.
    this.keepLogin();
    for (const source of lost) {
      if (this.#paused.get(source) !== timer) continue;
      this.#paused.delete(source);
      const err = this.#sources.refusalOf(source);
      if (err === null) this.#sources.setPaused(source, false);
      else this.#sources.end(source, err);
    }
  }
}
