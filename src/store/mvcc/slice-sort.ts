import type { Slices } from './slices.js';

/**
 * Stable merge sort that yields after every four runs of items. A million rows at once would block the member for seconds.
 * @param items overwritten by the sort
 */
export function* sortInSlices<T>(items: T[], compare: (a: T, b: T) => number, runItems = 1024): Slices<T[]> {
  const { length } = items;
  for (let low = 0; low < length; low += runItems) {
    if (low > 0 && low % (4 * runItems) === 0) yield;
    const run = items.slice(low, low + runItems).sort(compare);
    for (let i = 0; i < run.length; i++) items[low + i] = run[i]!;
  }
  let [from, to]: [T[], T[]] = [items, []];
  for (let width = runItems; width < length; width *= 2, [from, to] = [to, from]) {
    for (let low = 0; low < length; low += 2 * width) {
      const middle = Math.min(low + width, length);
      const end = Math.min(middle + width, length);
      for (let out = low, left = low, right = middle; out < end; out++) {
        if (out % (4 * runItems) === 0) yield;
        const takesLeft = right >= end || (left < middle && compare(from[left]!, from[right]!) <= 0);
        to[out] = from[takesLeft ? left++ : right++]!;
      }
    }
  }
  return from;
}
