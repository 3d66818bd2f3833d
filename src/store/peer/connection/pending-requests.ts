import type { TimerHandle, Timers } from '../../../base/util/interfaces/env.js';
import type { PeerError, PeerReply } from '../api.js';

interface Pending {
  readonly cb: PeerReply;
  readonly timer: TimerHandle;
}

/** Requests on one connection that have no reply yet. */
export class PendingRequests {
  readonly #timers: Timers;
  readonly #pending = new Map<number, Pending>();
  #last = 0;

  constructor(timers: Timers) {
    this.#timers = timers;
  }

  add(timeoutMs: number, cb: PeerReply): number {
    const id = ++this.#last;
    const timer = this.#timers.set(timeoutMs, () =>
      this.#settle(id, peerError('ERR_PEER_TIMEOUT', 'no reply in time'), null),
    );
    this.#pending.set(id, { cb, timer });
    return id;
  }

  settle(id: number, error: { code: string; message: string } | null, body: unknown): void {
    this.#settle(id, error === null ? null : peerError(error.code, error.message), body);
  }

  /** Fails all requests after the connection was lost. The peer may have handled them. */
  failAll(): void {
    for (const id of [...this.#pending.keys()]) {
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
