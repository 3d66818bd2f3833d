import { handOver } from '../replication/hand-over.js';
import type { LogCompactor } from '../replication/log-compactor.js';
import type { MemberParts } from '../replication/parts.js';
import type { Successors } from '../replication/placement/successors.js';
import type { Pump } from '../replication/pump.js';
import type { Waker } from '../replication/waker.js';

const POLL_MS = 10;

export interface LifecycleParts extends MemberParts {
  readonly waker: Waker;
  readonly successors: Successors;
  readonly pump: Pump;
  readonly compactor: LogCompactor;
  readonly peers: { update(): void };
  readonly removal: { applied(): void };
  readonly ticker: { start(): void; stop(): void };
  readonly publisher: { start(): void; stop(): void };
  readonly missedRestore: { close(): void };
  readonly backup: { stop(done: () => void): void } | null;
  /** Calls back once the other members can do without this one. */
  readonly depart: (cb: () => void) => void;
  readonly refuseRequests: () => void;
}

/** Starts and stops a member. */
export class Lifecycle {
  readonly #parts: LifecycleParts;
  /** Callbacks of stop(); null once the member is stopped. */
  #stopCallbacks: (() => void)[] | null = [];

  constructor(parts: LifecycleParts) {
    this.#parts = parts;
  }

  start(): void {
    const { peers, removal, membership, memberId, ticker, publisher } = this.#parts;
    peers.update();
    if (membership.isRemoved(memberId)) removal.applied();
    ticker.start();
    publisher.start();
  }

  /** Refuses new and pending requests, transfers leadership, and closes the parts. Every caller's `cb` runs once all are closed. */
  stop(cb: () => void): void {
    if (this.#stopCallbacks === null) return cb();
    if (this.#stopCallbacks.push(cb) > 1) return;
    this.#parts.depart(() => this.#leave());
  }

  #leave(): void {
    const { successors, config, publisher, refuseRequests, waker, backup } = this.#parts;
    publisher.stop();
    this.#parts.missedRestore.close();
    refuseRequests();
    const close = (): void => this.#close();
    handOver(this.#parts, successors.ranked()[0], config.electionMs, () => (backup ? backup.stop(close) : close()));
    waker.wake();
  }

  /** Closes the peer connections first, and the store last. */
  #close(): void {
    const { ticker, waker, pump, compactor, mvcc, hub, wal, backend, env, config, unlock } = this.#parts;
    ticker.stop();
    // Finish the install of a snapshot and the apply of a large entry first: a half-changed store cannot be opened again.
    if (pump.installing || pump.applying) return void env.timers.set(POLL_MS, () => this.#close());
    waker.stop();
    compactor.stop();
    const log = env.log.with({ caller: 'store/server/member/lifecycle.ts' });
    mvcc.close();
    hub.close(() => {
      wal.close((walError) => {
        if (walError !== null) log.error('closing the log failed', { error: walError.message });
        backend.close((err) => {
          if (err !== null && err !== undefined) log.error('closing the store failed', { error: err.message });
          unlock();
          log.info('closed the member', { name: config.name });
          const waiting = this.#stopCallbacks ?? [];
          this.#stopCallbacks = null;
          for (const cb of waiting) cb();
        });
      });
    });
  }
}
