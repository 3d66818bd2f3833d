/** Draws for the option `aimed`: values at which a comparison that is off by one gives another result. */
import type { Rng } from '../../../base/util/rng.js';
import type { Workload } from './workload.js';

/** Whether the next value is drawn at a border. Without the option, this uses no random number. */
export function wantsBorder({ options }: Workload, rng: Rng): boolean {
  return options.aimed && rng.chance(1, 2);
}

/** Returns a range end that is one of the next keys, or the string right after such a key. */
export function borderEnd(key: string, rng: Rng): string {
  const number = Number(key.slice(1)) + rng.between(1, 3);
  return `k${String(number).padStart(3, '0')}${rng.pick(['', '', '\0'])}`;
}

/** Returns the compact revision, the newest revision that a client has seen, or a neighbour of either. */
export function borderRevision(work: Workload, rng: Rng): number {
  return Math.max(1, rng.pick([work.compactRevision(), work.seenRevision]) + rng.between(-1, 1));
}
