import type { TimerHandle, Timers } from '../../../base/util/interfaces/env.js';
import type { PeerError, PeerReply } from '../api.js';

interface Pending {
  readonly cb: PeerReply;
  readonly timer: TimerHandle;
  readonly connection: object | undefined;
}

/** Requests to one peer that have no reply yet. */
export class PendingRequests {
  readonly #timers: Timers;
  readonly #pending = new Map<number, Pending>();
  #last = 0;

  constructor(timers: Timers) {
    this.#timers = timers;
  }

  add(timeoutMs: number, cb: PeerReply, connection?: object): number {
    const id = ++this.#last;
    const timer = this.#timers.set(timeoutMs, () =>
      this.#settle(id, peerError('ERR_PEER_TIMEOUT', 'no reply in time'), null),
    );
    this.#pending.set(id, { cb, timer, connection });
    return id;
  }

  settle(id: number, error: { code: string; message: string } | null, body: unknown): void {
    this.#settle(id, error === null ? null : peerError(error.code, error.message), body);
  }

  /** Fails the requests of a lost connection, or without one all requests. The peer may have handled them. */
  failAll(lost?: object): void {
    for (const [id, { connection }] of [...this.#pending]) {
      if (lost !== undefined && connection !== lost) continue;
      this.#settle(id, peerError('ERR_PEER_UNREACHABLE', 'connection lost before a reply'), null);
    }
  }

  #settle(id: number, err: PeerError | null, body: unknown): void {
    const pending = this.#pending.get(id);
    if (pending === undefined) return;
    this.#pending.delete(id);
    this.#timers.clear(pending.timer);
    pending.cb(err, body);
  }
}

export function peerError(code: string, message: string): PeerError {
  return Object.assign(new Error(`peer: ${message}`), { code });
}
