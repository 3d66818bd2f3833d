import type { ClientEnv } from './env.js';

const WAIT_MIN_MS = 25;
const WAIT_MAX_MS = 1000;

/** Returns the wait before another attempt. It doubles with each round, from round 0, and has a quarter of jitter. */
export function backoffMs({ rng }: ClientEnv, round: number): number {
  const base = Math.min(WAIT_MAX_MS, WAIT_MIN_MS * 2 ** Math.min(round, 10));
  return base + rng.below(Math.ceil(base / 4));
}
