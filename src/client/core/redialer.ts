import type { TimerHandle } from '../../base/util/interfaces/env.js';
import type { ClientEnv } from './env.js';
import { checkHealth } from './health.js';
import type { Call, Connection, Dialer } from './transport.js';

/** A health check that has no answer after this long is also made on a new connection. */
const PATIENCE_MS = 1000;
/** Least time between two trial connections. It doubles while they do no better. */
const TRIAL_WAIT_MIN_MS = 500;
const TRIAL_WAIT_MAX_MS = 4000;
/** More than the answers to pings. A check on a connection that receives this much only waits behind other data. */
const BUSY_BYTES = 1024;

/** A call or a stream that is in flight on a connection. */
export interface ConnectionUser {
  /** Its connection was replaced by a healthy one. The old one stays open until its calls and streams have ended. */
  moved(): void;
}

export interface RedialOptions {
  /** A connection that was unused for this long is replaced before the next call. Default: never. */
  readonly idleMs?: number;
  /** Called when the client connects again, or opens a stream again. */
  readonly onReconnect?: (url: string, reason: string) => void;
}

/**
 * The connection to one endpoint, and its replacement.
 *
 * Behind a load balancer or a name with several addresses, a new connection may reach another member. So while the
 * connection fails its health checks, a trial connection is checked too, and takes over if it passes. The trial of an
 * endpoint that is a single sick member never passes, and so interrupts nothing.
 */
export class Redialer {
  readonly #env: ClientEnv;
  readonly #dialer: Dialer;
  readonly #url: string;
  readonly #options: RedialOptions;
  readonly #onReplaced: () => void;
  readonly #users = new Set<ConnectionUser>();
  #connection: Connection | null = null;
  #usedAt = 0;
  #trial: { readonly connection: Connection; readonly check: Call } | null = null;
  #trialAt = 0;
  #trialWaitMs = TRIAL_WAIT_MIN_MS;
  #patience: TimerHandle | null = null;
  /** What the connection had received when its last health check began. */
  #bytesRead = 0;

  /** @param onReplaced called when a trial connection takes over, before the users are moved */
  constructor(env: ClientEnv, dialer: Dialer, url: string, options: RedialOptions, onReplaced: () => void) {
    this.#env = env;
    this.#dialer = dialer;
    this.#url = url;
    this.#options = options;
    this.#onReplaced = onReplaced;
  }

  get isInUse(): boolean {
    return this.#users.size > 0;
  }

  /**
   * Whether the next call would replace the connection. No pings keep an unused connection alive, so a NAT or a firewall may
   * have forgotten it. A write that is lost there could not be repeated, because nothing tells that it did not arrive.
   */
  isStale(now: number): boolean {
    const idleMs = this.#options.idleMs ?? Number.POSITIVE_INFINITY;
    return this.#connection !== null && !this.isInUse && now - this.#usedAt > idleMs;
  }

  /** Returns the connection for a call. */
  connection(): Connection {
    if (!this.isInUse) {
      const now = this.#env.clock.now();
      if (this.isStale(now)) {
        this.#connection?.close();
        this.#connection = null;
        this.#options.onReconnect?.(this.#url, 'the connection was idle');
      }
      this.#usedAt = now;
    }
    return (this.#connection ??= this.#dialer.dial(this.#url));
  }

  add(user: ConnectionUser): void {
    this.#users.add(user);
  }

  remove(user: ConnectionUser): void {
    if (this.#users.delete(user) && !this.isInUse) this.#usedAt = this.#env.clock.now();
  }

  checkBegan(): void {
    this.#bytesRead = this.#connection?.bytesRead ?? 0;
    this.#patience = this.#env.timers.set(PATIENCE_MS, () => this.checkFailed(true));
  }

  checkPassed(): void {
    this.#endTrial();
    this.#trialWaitMs = TRIAL_WAIT_MIN_MS;
  }

  /** @param isUnanswered false if the member has refused the check, or the connection has failed */
  checkFailed(isUnanswered: boolean): void {
    this.#endPatience();
    const now = this.#env.clock.now();
    if (this.#trial !== null || now < this.#trialAt) return;
    if (isUnanswered && (this.#connection?.bytesRead ?? 0) - this.#bytesRead > BUSY_BYTES) return;
    this.#trialAt = now + this.#trialWaitMs;
    this.#trialWaitMs = Math.min(TRIAL_WAIT_MAX_MS, 2 * this.#trialWaitMs);
    const connection = this.#dialer.dial(this.#url);
    // The dialer of an embedded member has only one connection.
    if (connection === this.#connection) return;
    const check = checkHealth(connection, (health) => {
      this.#trial = null;
      if (health === 'healthy') this.#replace(connection);
      else connection.close();
    });
    this.#trial = { connection, check };
  }

  close(): void {
    this.#endTrial();
    this.#connection?.close();
    this.#connection = null;
  }

  #replace(connection: Connection): void {
    const old = this.#connection;
    this.#connection = connection;
    this.#usedAt = this.#env.clock.now();
    this.checkPassed();
    this.#onReplaced();
    this.#options.onReconnect?.(this.#url, 'the member had no leader, or did not respond');
    for (const user of [...this.#users]) user.moved();
    old?.close();
  }

  #endTrial(): void {
    this.#endPatience();
    this.#trial?.check.cancel();
    this.#trial?.connection.close();
    this.#trial = null;
  }

  #endPatience(): void {
    if (this.#patience !== null) this.#env.timers.clear(this.#patience);
    this.#patience = null;
  }
}
