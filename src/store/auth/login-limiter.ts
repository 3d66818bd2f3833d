import { sha256 } from '../../base/util/bytes/sha.js';

interface Attempts {
  failures: number;
  /** ms, monotonic */
  lastFailure: number;
}

/** Number of consecutive failures after which delays begin. */
const FREE_FAILURES = 10;
const WAIT_MIN_MS = 250;
const WAIT_MAX_MS = 30_000;
/** Time without a failure after which a record is deleted. */
const FORGET_MS = 60_000;
const RECORDS_MAX = 10_000;

/**
 * Slows down password guessing. After ten failures in a row for one user from one address, the next attempt must wait, twice as long each
 * time, up to 30 s. An attempt during the wait is refused without computing a hash. Failures are counted by user and address, so that an
 * attacker cannot lock out a user at another address.
 */
export class LoginLimiter {
  readonly #records = new Map<string, Attempts>();

  /** @returns remaining delay in ms; 0 if the attempt may proceed */
  wait(who: string, now: number): number {
    const key = keyOf(who);
    const record = this.#records.get(key);
    if (record === undefined || record.failures < FREE_FAILURES) return 0;
    if (now - record.lastFailure >= FORGET_MS) {
      this.#records.delete(key);
      return 0;
    }
    const wait = Math.min(WAIT_MAX_MS, WAIT_MIN_MS * 2 ** Math.min(record.failures - FREE_FAILURES, 10));
    return Math.max(0, record.lastFailure + wait - now);
  }

  failed(who: string, now: number): void {
    const key = keyOf(who);
    const record = this.#records.get(key) ?? { failures: 0, lastFailure: now };
    this.#records.delete(key);
    if (now - record.lastFailure >= FORGET_MS) record.failures = 0;
    record.failures++;
    record.lastFailure = now;
    this.#records.set(key, record);
    // The map is in order of the last failure.
    for (const [name, old] of this.#records) {
      if (this.#records.size <= RECORDS_MAX && now - old.lastFailure < FORGET_MS) break;
      this.#records.delete(name);
    }
  }

  succeeded(who: string): void {
    this.#records.delete(keyOf(who));
  }
}

/** Hashes the name to bound the memory of a record, since anybody can try a name that is megabytes long. */
function keyOf(who: string): string {
  return sha256(who).toString('base64');
}
