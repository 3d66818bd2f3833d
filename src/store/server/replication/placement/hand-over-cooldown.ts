const FIRST_COOLDOWN_MS = 15_000;
/** The cooldown is short again once a leader has stayed for this time beyond the last cooldown and the longest TTL, ms. */
const CALM_MS = 600_000;

/**
 * The time after a hand-over for speed in which no other begins. Each new leader renews all leases. So the cooldown doubles until some leader
 * has outlasted every TTL, and an abandoned lease expires however a fault wanders.
 */
export class HandOverCooldown {
  startedAt = Number.NEGATIVE_INFINITY;
  #lengthMs = 0;

  get endsAt(): number {
    return this.startedAt + this.#lengthMs;
  }

  start(now: number, lengthMs: number): void {
    this.startedAt = now;
    this.#lengthMs = lengthMs;
  }

  /** Returns the length of the cooldown after a hand-over that begins now. */
  nextMs(now: number, longestTtlMs: number): number {
    const wasCalm = now > this.endsAt + longestTtlMs + CALM_MS;
    return wasCalm ? FIRST_COOLDOWN_MS : 2 * this.#lengthMs;
  }
}
