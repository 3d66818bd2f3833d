/** Lists of a Job's indexes as texts: `1,3-5,7`. */

export type Interval = readonly [first: number, last: number];

/** @returns the intervals in their order, or why the text is invalid */
export function readIndexes(text: string, completions: number): Interval[] | string {
  const intervals: Interval[] = [];
  for (const part of text === '' ? [] : text.split(',')) {
    const ends = part.split('-');
    if (ends.length > 2) {
      return `the fragment ${JSON.stringify(part)} violates the requirement that an index interval can have at most two parts separated by '-'`;
    }
    for (const end of ends) {
      if (!/^\+?\d+$/.test(end)) return `cannot convert string to integer for index: ${JSON.stringify(end)}`;
      if (Number(end) >= completions) return `too large index: ${JSON.stringify(end)}`;
    }
    const [first = 0, last = first] = ends.map(Number);
    const before = intervals.at(-1)?.[1] ?? -1;
    if (ends.length === 2 && first >= last) return `non-increasing order, previous: ${first}, current: ${last}`;
    if (first <= before) return `non-increasing order, previous: ${before}, current: ${first}`;
    intervals.push([first, last]);
  }
  return intervals;
}

/** Finds the first index that both lists have. */
export function sharedIndex(a: readonly Interval[], b: readonly Interval[]): number | undefined {
  let next = 0;
  for (const [first, last] of a) {
    while (next < b.length && b[next]![1] < first) next++;
    if (next < b.length && b[next]![0] <= last) return Math.max(first, b[next]![0]);
  }
  return undefined;
}
