/** Range of keys: begin <= key < end, or without an upper end if null. Keys are latin1 strings, so they sort by bytes. */
export interface KeyRange {
  readonly begin: string;
  readonly end: string | null;
}

/** Set of keys, as a function that returns its lowest key that is not below `from`. */
export type FirstKeyFrom = (from: string) => string | undefined;

/**
 * Converts key and range_end of a request or permission. range_end '' means the single key, and a zero byte means all keys from
 * `key` on. A range with end <= begin is empty.
 */
export function rangeOf(key: string, rangeEnd: string): KeyRange {
  if (rangeEnd === '') return { begin: key, end: `${key}\0` };
  return { begin: key, end: rangeEnd === '\0' ? null : rangeEnd };
}

/**
 * Union of key ranges, as disjoint intervals in ascending order. Adjacent ranges are merged, so that a request across both is
 * covered.
 */
export class KeyRanges {
  readonly #intervals: readonly KeyRange[];

  constructor(ranges: readonly KeyRange[]) {
    const sorted = ranges
      .filter((range) => range.end === null || range.begin < range.end)
      .sort((a, b) => (a.begin < b.begin ? -1 : a.begin > b.begin ? 1 : 0));
    const merged: KeyRange[] = [];
    for (const range of sorted) {
      const last = merged.at(-1);
      if (last === undefined || (last.end !== null && last.end < range.begin)) merged.push(range);
      else if (last.end !== null && (range.end === null || range.end > last.end)) {
        merged[merged.length - 1] = { begin: last.begin, end: range.end };
      }
    }
    this.#intervals = merged;
  }

  get intervals(): readonly KeyRange[] {
    return this.#intervals;
  }

  get size(): number {
    return this.#intervals.length;
  }

  /** Whether every key of the range is in the set. For an empty range, whether its `begin` is in the set. */
  covers(range: KeyRange): boolean {
    const interval = this.#at(range.begin);
    if (interval === null) return false;
    if (interval.end === null) return true;
    return range.begin < interval.end && range.end !== null && range.end <= interval.end;
  }

  /** Returns the parts of a range that are in the set, in order. */
  within({ begin, end }: KeyRange): KeyRange[] {
    return this.#intervals
      .map((one) => ({
        begin: one.begin > begin ? one.begin : begin,
        end: end === null || (one.end !== null && one.end < end) ? one.end : end,
      }))
      .filter((part) => part.end === null || part.begin < part.end);
  }

  /** Whether every key that `firstFrom` yields is in the set. Looks at one key for each interval, however many keys there are. */
  coversAll(firstFrom: FirstKeyFrom): boolean {
    for (let key = firstFrom(''); key !== undefined; ) {
      const interval = this.#at(key);
      if (interval === null) return false;
      if (interval.end === null) return true;
      if (interval.end <= key) return false;
      key = firstFrom(interval.end);
    }
    return true;
  }

  /** Finds the last interval with begin <= key. */
  #at(key: string): KeyRange | null {
    let low = 0;
    let high = this.#intervals.length;
    while (low < high) {
      const middle = (low + high) >> 1;
      if ((this.#intervals[middle] as KeyRange).begin <= key) low = middle + 1;
      else high = middle;
    }
    return low === 0 ? null : (this.#intervals[low - 1] as KeyRange);
  }
}
