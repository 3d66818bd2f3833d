import type { Conn, IoError, Net, TimerHandle, Timers } from '../../../base/util/interfaces/env.js';
import { PendingConn } from './pending-conn.js';

/** The part of the environment that a dial needs. */
export interface DialEnv {
  readonly timers: Timers;
  readonly net: Pick<Net, 'dial'>;
}

/** Error code of a dial without a response in time. */
export const DIAL_TIMEOUT = 'ERR_PEER_DIAL_TIMEOUT';

/** Timeout for the DNS lookup, TCP and TLS together, ms. A resolver alone may take 10 s for each DNS server. */
const DIAL_MS = 30_000;
/** Delay before another attempt starts in parallel with the unanswered attempts, ms. */
const STAGGER_MS = 1000;
const ATTEMPTS_MAX = 5;

/**
 * A connection to whichever of a member's addresses answers first. An unanswered attempt stays open, since the network or the resolver
 * may be slow. New attempts start in parallel, since TCP backs off its SYN retransmissions and would be late to notice that a host is
 * back.
 */
export class Dial extends PendingConn {
  readonly #env: DialEnv;
  readonly #addresses: readonly string[];
  readonly #failed = new Set<string>();
  readonly #attempts: Conn[] = [];
  #started = 0;
  #timer: TimerHandle | null = null;

  /** @param addresses at least one, in order of preference */
  constructor(env: DialEnv, addresses: readonly string[]) {
    super(addresses[0] as string);
    this.#env = env;
    this.#addresses = addresses;
    this.#attempt();
  }

  #attempt(): void {
    if (this.#started * STAGGER_MS >= DIAL_MS) {
      const message = `no answer from ${this.#addresses.join(', ')} within ${DIAL_MS} ms`;
      return this.#fail(Object.assign(new Error(message), { code: DIAL_TIMEOUT }));
    }
    // Drop the second oldest attempt. On a slow link, the oldest attempt is the one that gets through.
    if (this.#attempts.length === ATTEMPTS_MAX) this.#attempts.splice(1, 1)[0]?.destroy();
    const address = this.#addresses[this.#started++ % this.#addresses.length] as string;
    const conn = this.#env.net.dial(address);
    this.#attempts.push(conn);
    conn.onOpen = () => {
      if (this.#take(conn)) this.#opened(conn, address);
    };
    conn.onClose = (err) => {
      if (!this.#take(conn)) return;
      if (this.#failed.add(address).size === new Set(this.#addresses).size) this.#fail(err);
      else if (this.#started < this.#addresses.length) this.#attempt();
    };
    this.#clearTimer();
    this.#timer = this.#env.timers.set(STAGGER_MS, () => this.#attempt());
  }

  /** Removes an attempt that has opened or failed. @returns false if the attempt was already cancelled */
  #take(conn: Conn): boolean {
    const at = this.#attempts.indexOf(conn);
    return at >= 0 && this.#attempts.splice(at, 1).length > 0;
  }

  #opened(conn: Conn, address: string): void {
    this.#stopDialing();
    this.remote = address;
    this.open(conn);
  }

  #fail(err: IoError | null): void {
    this.#stopDialing();
    this.onClose?.(err);
  }

  #stopDialing(): void {
    this.#clearTimer();
    for (const conn of this.#attempts.splice(0)) conn.destroy();
  }

  #clearTimer(): void {
    if (this.#timer !== null) this.#env.timers.clear(this.#timer);
    this.#timer = null;
  }

  override destroy(): void {
    this.#stopDialing();
    super.destroy();
  }
}
