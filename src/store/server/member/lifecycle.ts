import type { PathGuard } from '../../../base/util/interfaces/env.js';
import { PATH_LOST_TEXT } from '../../../base/util/interfaces/env.js';
import type { Logger } from '../../../base/util/interfaces/log.js';
import type { LogCompactor } from '../replication/log-compactor.js';
import type { MemberParts } from '../replication/parts.js';
import type { Transfers } from '../replication/placement/transfers.js';
import type { Pump } from '../replication/pump.js';
import type { Waker } from '../replication/waker.js';

const POLL_MS = 10;

export interface LifecycleParts extends MemberParts {
  readonly log: Logger;
  readonly waker: Waker;
  readonly transfers: Transfers;
  readonly pump: Pump;
  readonly compactor: LogCompactor;
  readonly peers: { update(): void };
  readonly removal: { applied(): void };
  readonly ticker: { start(): void; stop(): void };
  readonly publisher: { start(): void; stop(): void };
  readonly missedRestore: { close(): void };
  readonly succession: { whenTimesTaken(cb: () => void): void };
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
  #wasStopped = false;
  #isLeaving = false;
  #isClosing = false;

  constructor(parts: LifecycleParts) {
    this.#parts = parts;
  }

  /** @param onPathLost called before the member halts for a lost path */
  start(onPathLost: () => void): void {
    const { env, peers, removal, membership, memberId, ticker, publisher, waker } = this.#parts;
    const { guard } = env.disk;
    if (guard !== undefined) {
      // The guard calls from within a call of the disk, so only the pump can stop in this turn.
      guard.onHalt = () => {
        waker.stop();
        env.timers.defer(() => {
          onPathLost();
          this.#halt(guard);
        });
      };
      if (guard.mayHaveLost) return guard.onHalt();
    }
    peers.update();
    if (membership.isRemoved(memberId)) removal.applied();
    ticker.start();
    publisher.start();
  }

  /** Refuses new and pending requests, transfers leadership, and closes the parts. Every caller's `cb` runs once all are closed. */
  stop(cb: () => void): void {
    this.#wasStopped = true;
    if (this.#stopCallbacks === null) return cb();
    if (this.#stopCallbacks.push(cb) > 1) return;
    if (!this.#isClosing) this.#parts.depart(() => this.#leave());
  }

  /** Closes the member at once, without a hand-over and without a last upload. The disk rejects whatever the closing parts would write. */
  #halt(guard: PathGuard): void {
    const { env, log, backup } = this.#parts;
    if (!this.#isLeaving) {
      this.#endRequests();
      backup?.stop(() => {});
    }
    this.#close();
    guard.whenDecided(() => {
      if (guard.loss === null) return;
      log.error(PATH_LOST_TEXT, { error: guard.loss.message });
      // Like any other error of the disk, a loss during a stop is only logged.
      if (!this.#wasStopped) env.fatal(guard.loss);
    });
  }

  #endRequests(): void {
    this.#isLeaving = true;
    this.#parts.publisher.stop();
    this.#parts.missedRestore.close();
    this.#parts.refuseRequests();
  }

  #leave(): void {
    if (this.#isClosing) return;
    const { transfers, waker, backup } = this.#parts;
    this.#endRequests();
    const close = (): void => this.#parts.succession.whenTimesTaken(() => this.#close());
    transfers.beforeStop(() => (backup ? backup.stop(close) : close()));
    waker.wake();
  }

  #close(): void {
    if (this.#isClosing) return;
    this.#isClosing = true;
    this.#parts.ticker.stop();
    this.#closeParts();
  }

  /** Closes the peer connections first, and the store last. */
  #closeParts(): void {
    const { waker, pump, compactor, mvcc, hub, wal, backend, env, config, unlock } = this.#parts;
    // Finish the install of a snapshot and the apply of a large entry first: a half-changed store cannot be opened again.
    if (pump.installing || (pump.applying && !waker.stopped))
      return void env.timers.set(POLL_MS, () => this.#closeParts());
    waker.stop();
    compactor.stop();
    const log = env.log.with({ caller: 'store/server/member/lifecycle.ts' });
    mvcc.close();
    hub.close(() => {
      // The directory may have been replaced since the last poll, and closing writes to the log and the store.
      const isSound = !env.disk.guard?.check();
      wal.close((walError) => {
        if (walError !== null && isSound) log.error('closing the log failed', { error: walError.message });
        backend.close((err) => {
          if (err && isSound) log.error('closing the store failed', { error: err.message });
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
