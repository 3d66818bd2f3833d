import type { Env } from '../../../base/util/env.js';
import type { ObjectStore } from '../../../base/util/object-store.js';
import type { Task } from '../../../base/util/task.js';
import { wait } from '../../../base/util/task.js';
import type { Clocks } from './clocks.js';
import { pulseName } from './layout.js';
import { firstObject } from './listing.js';

/** S3 and some file systems cut their times to whole seconds. */
const GRAIN_MS = 1000;
/** Number of pulses that must fail to come before a history counts as free. */
const QUIET_PULSES = 2.5;

/** Writes the history's empty file `pulse` again. That shows copies that the history is in use, and this member the destination's clock. */
export function* beat(env: Env, store: ObjectStore, history: string, clocks: Clocks): Task<void> {
  const start = env.clock.now();
  yield* wait((done) => store.put(pulseName(history), Buffer.alloc(0), done));
  const pulse = yield* firstObject(store, pulseName(history));
  if (pulse === undefined) throw new Error(`${pulseName(history)} was written, and the destination does not list it`);
  clocks.read('destination', [pulse.modifiedAt, pulse.modifiedAt + GRAIN_MS], start);
}

/** Watches the pulse of a history until it is clear whether a cluster is writing to it. */
export function* isInUse(env: Env, store: ObjectStore, history: string, pulseMs: number): Task<boolean> {
  const { clock, timers } = env;
  let last = yield* firstObject(store, pulseName(history));
  let changedAt = clock.now();
  // One change may be a write of this cluster's former process that was still on its way.
  for (let changes = 0; last !== undefined; ) {
    yield* wait((done) => void timers.set(pulseMs / 4, () => done(null)));
    const askedAt = clock.now();
    const pulse = yield* firstObject(store, pulseName(history));
    if (pulse?.modifiedAt !== last.modifiedAt) {
      if (pulse !== undefined && ++changes === 2) return true;
      last = pulse;
      changedAt = clock.now();
    } else if (askedAt - changedAt >= QUIET_PULSES * pulseMs) break;
  }
  return false;
}
