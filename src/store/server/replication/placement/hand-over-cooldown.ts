const FIRST_COOLDOWN_MS = 15_000;
/** The cooldown is short again once a leader has stayed for this time beyond the last cooldown and the longest TTL, ms. */
const CALM_MS = 600_000;

/**
 * The pause between transfers of leadership that can wait. It doubles until some leader has outlasted every TTL. So leadership comes to rest
 * however a fault wanders, and an abandoned lease expires even if each new leader starts all TTLs again.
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
