import type { Clock } from '../../../../base/util/interfaces/env.js';

/** Says that the entry at `index` was applied at least `ageMs` ago. That stays true on any member, and at any later time. */
export type Age = readonly [index: number, ageMs: number];

/** Number of ages that are kept for one retention time. */
const AGES_MAX = 64;

export function isAges(value: unknown): value is Age[] {
  const isAge = (age: unknown): boolean => Array.isArray(age) && age.length === 2 && age.every(Number.isSafeInteger);
  return Array.isArray(value) && value.length <= 4 * AGES_MAX && value.every(isAge);
}

/**
 * The ages of a history's snapshots, measured on the monotonic clocks of running members. Wall clocks are not used, since a wrong wall
 * clock would expire all files at once, or keep one file for years.
 */
export class Ages {
  readonly #clock: Clock;
  readonly #retentionMs: number;
  /** Both fields rise from one point to the next. `since` is a monotonic time. */
  #points: { readonly index: number; readonly since: number }[] = [];

  constructor(clock: Clock, retentionMs: number) {
    this.#clock = clock;
    this.#retentionMs = retentionMs;
  }

  note(ages: readonly Age[]): void {
    const now = this.#clock.now();
    const all = [...this.#points, ...ages.map(([index, ageMs]) => ({ index, since: now - ageMs }))];
    const points: typeof all = [];
    for (const point of all.sort((a, b) => a.since - b.since || b.index - a.index)) {
      if (point.index <= (points.at(-1)?.index ?? -1)) continue;
      if (now - point.since >= this.#retentionMs) points.length = 0;
      const [older, last] = [points.at(-2), points.at(-1)];
      if (older && last && last.since - older.since < this.#retentionMs / AGES_MAX) points.pop();
      points.push(point);
    }
    this.#points = points;
  }

  /** Returns the highest index that is known to have been applied at least `ageMs` ago; -1 if there is none. */
  appliedBefore(ageMs: number): number {
    const now = this.#clock.now();
    return this.#points.findLast(({ since }) => now - since >= ageMs)?.index ?? -1;
  }

  list(): Age[] {
    const now = this.#clock.now();
    return this.#points.map(({ index, since }) => [index, Math.floor(now - since)]);
  }
}
