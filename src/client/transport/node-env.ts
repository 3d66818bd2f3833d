import { randomBytes } from 'node:crypto';
import { Rng } from '../../base/util/rng.js';
import { clearTimeout, performance, RealDate, setImmediate, setTimeout } from '../../base/util/time/real-timers.js';
import { setLongTimeout } from '../../base/util/time/timeout.js';
import type { ClientEnv } from '../core/env.js';

/** Environment of the core in Node. Its timers keep the process alive while a call is pending. */
export function nodeEnv(): ClientEnv {
  return {
    clock: { now: () => performance.now(), wall: () => RealDate.now() },
    timers: {
      set: (delayMs, fn) => setLongTimeout(fn, delayMs, setTimeout),
      clear: (handle) => clearTimeout(handle as NodeJS.Timeout),
      defer: (fn) => void setImmediate(fn),
    },
    rng: new Rng(randomBytes(6).readUIntBE(0, 6)),
  };
}
