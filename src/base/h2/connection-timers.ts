import type { Limits } from './limits.js';

/** Time for a client to answer the drain ping, and to close after the last GOAWAY, ms. */
const DRAIN_PING_MS = 1_000;
const LINGER_MS = 1_000;
/** A link counts as slow if one write takes this long, ms. */
const SLOW_WRITE_MS = 50;

/**
 * The timeouts of one connection. No timer is armed: the connection reports events, and asks at each tick what is due. All times are ms
 * on the monotonic clock.
 */
export class ConnectionTimers {
  readonly #limits: Limits;
  readonly #openedAt: number;
  #idleSince: number;
  #drainAt = 0;
  #closingAt = 0;
  #filledAt = 0;
  /** Time of the tick that first found an unfinished header block; -1: none. */
  #unfinishedSince = -1;
  #wasHeard = false;
  #heardAt: number;
  /** Time of the unanswered keepalive ping; -1: none. */
  #pingedAt = -1;

  constructor(limits: Limits, now: number) {
    this.#limits = limits;
    this.#openedAt = now;
    this.#heardAt = now;
    this.#idleSince = now;
  }

  isHandshakeOverdue(now: number): boolean {
    return now - this.#openedAt >= this.#limits.settingsTimeoutMs;
  }

  /** Notes whether a header block is unfinished at this tick. */
  checkHeader(isUnfinished: boolean, now: number): 'overdue' | null {
    if (!isUnfinished) this.#unfinishedSince = -1;
    else if (this.#unfinishedSince < 0) this.#unfinishedSince = now;
    else if (now - this.#unfinishedSince >= this.#limits.headerTimeoutMs) return 'overdue';
    return null;
  }

  /** Notes that the client is alive. The next tick records the time, so that a read costs no call of the clock. */
  heard(): void {
    this.#wasHeard = true;
  }

  /** @returns 'ping' if the caller must send a ping now, and 'overdue' if the client has been silent for too long after that ping */
  checkKeepalive(now: number): 'ping' | 'overdue' | null {
    const { keepaliveIntervalMs, keepaliveTimeoutMs } = this.#limits;
    if (this.#wasHeard) {
      this.#wasHeard = false;
      this.#heardAt = now;
      this.#pingedAt = -1;
    } else if (this.#pingedAt >= 0) {
      if (now - this.#pingedAt >= keepaliveTimeoutMs) return 'overdue';
    } else if (now - this.#heardAt >= keepaliveIntervalMs) {
      this.#pingedAt = now;
      return 'ping';
    }
    return null;
  }

  socketFilled(now: number): void {
    this.#filledAt = now;
  }

  wasWriteSlow(now: number): boolean {
    return now - this.#filledAt >= SLOW_WRITE_MS;
  }

  becameIdle(now: number): void {
    this.#idleSince = now;
  }

  isIdleTooLong(now: number): boolean {
    const { idleMs } = this.#limits;
    return idleMs > 0 && now - this.#idleSince >= idleMs;
  }

  drainBegan(now: number): void {
    this.#drainAt = now;
  }

  isDrainPingOverdue(now: number): boolean {
    return now - this.#drainAt >= DRAIN_PING_MS;
  }

  closeBegan(now: number): void {
    this.#closingAt = now;
  }

  isCloseOverdue(now: number): boolean {
    return now - this.#closingAt >= LINGER_MS;
  }
}
