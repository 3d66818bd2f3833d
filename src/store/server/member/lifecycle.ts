import { handOver } from '../replication/hand-over.js';
import { longestConnected } from '../requests/connectivity.js';
import type { ClosingParts } from './shutdown.js';
import { closeParts } from './shutdown.js';

export interface LifecycleParts extends ClosingParts {
  readonly peers: { update(): void };
  readonly removal: { applied(): void };
  readonly ticker: { start(): void; stop(): void };
  readonly publisher: { start(): void; stop(): void };
  readonly finder: { start(): void; stop(): void };
  readonly backup: { stop(done: () => void): void } | null;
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
    const { peers, removal, membership, memberId, ticker, publisher, finder } = this.#parts;
    peers.update();
    if (membership.isRemoved(memberId)) removal.applied();
    ticker.start();
    publisher.start();
    finder.start();
  }

  /** Refuses new and pending requests, transfers leadership, and closes the parts. Every caller's `cb` runs after the end. */
  stop(cb: () => void): void {
    if (this.#stopCallbacks === null) return cb();
    if (this.#stopCallbacks.push(cb) > 1) return;
    const { raft, hub, config, publisher, refuseRequests, waker, backup } = this.#parts;
    publisher.stop();
    refuseRequests();
    const close = (): void => this.#close();
    handOver(this.#parts, longestConnected(raft, hub), config.electionMs, () =>
      backup ? backup.stop(close) : close(),
    );
    waker.wake();
  }

  #close(): void {
    this.#parts.finder.stop();
    this.#parts.ticker.stop();
    closeParts(this.#parts, () => {
      const waiting = this.#stopCallbacks ?? [];
      this.#stopCallbacks = null;
      for (const cb of waiting) cb();
    });
  }
}
