import type { Conn, Env, IoError, TimerHandle } from '../../base/util/env.js';

/** Error code of a dial without an answer in time. */
export const DIAL_TIMEOUT = 'ERR_PEER_DIAL_TIMEOUT';

/** Time for the look-up of a name, TCP and TLS together, ms. A resolver alone may take 10 s for each server. */
const DIAL_MS = 30_000;
/** Time after which another attempt starts beside those without an answer, ms. */
const STAGGER_MS = 1000;
const ATTEMPTS_MAX = 5;

/**
 * A connection to whichever of a member's addresses answers first. A silent attempt is not given up, since the line or the
 * resolver may be slow; fresh ones start beside it, since TCP waits ever longer to repeat its first packet and would be late to
 * find a host that is back.
 */
export class Dial implements Conn {
  onOpen: (() => void) | null = null;
  onData: ((chunk: Buffer) => void) | null = null;
  onClose: ((err: IoError | null) => void) | null = null;
  onDrain: (() => void) | null = null;
  /** The address that answered; before that, the first one. */
  remote: string;
  readonly #env: Env;
  readonly #addresses: readonly string[];
  readonly #failed = new Set<string>();
  readonly #attempts: Conn[] = [];
  #started = 0;
  #timer: TimerHandle | null = null;
  #conn: Conn | null = null;

  /** @param addresses at least one, in order of preference */
  constructor(env: Env, addresses: readonly string[]) {
    this.#env = env;
    this.#addresses = addresses;
    this.remote = addresses[0] as string;
    this.#attempt();
  }

  #attempt(): void {
    if (this.#started * STAGGER_MS >= DIAL_MS) {
      const message = `no answer from ${this.#addresses.join(', ')} within ${DIAL_MS} ms`;
      return this.#fail(Object.assign(new Error(message), { code: DIAL_TIMEOUT }));
    }
    // The oldest attempt stays: on a slow line it is the one that gets through.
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

  /** Removes an attempt that has ended. @returns false if it was given up before */
  #take(conn: Conn): boolean {
    const at = this.#attempts.indexOf(conn);
    return at >= 0 && this.#attempts.splice(at, 1).length > 0;
  }

  #opened(conn: Conn, address: string): void {
    this.#stopDialing();
    this.#conn = conn;
    this.remote = address;
    conn.onData = (chunk) => this.onData?.(chunk);
    conn.onDrain = () => this.onDrain?.();
    conn.onClose = (err) => this.onClose?.(err);
    this.onOpen?.();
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

  write(chunks: Buffer[]): boolean {
    return this.#conn?.write(chunks) ?? false;
  }

  get pendingBytes(): number {
    return this.#conn?.pendingBytes ?? 0;
  }

  pause(): void {
    this.#conn?.pause();
  }

  resume(): void {
    this.#conn?.resume();
  }

  destroy(): void {
    this.#stopDialing();
    this.#conn?.destroy();
  }
}
