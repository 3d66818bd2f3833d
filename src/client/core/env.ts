import type { Env } from '../../base/util/interfaces/env.js';

/** Environment of the client's core: a monotonic clock, timers, and random numbers for jitter. */
export type ClientEnv = Pick<Env, 'clock' | 'timers' | 'rng'>;
