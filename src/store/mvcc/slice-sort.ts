import type { Slices } from './slices.js';

/** An array, or a typed array, which keeps a long list out of the garbage collector's heap. */
interface Sortable<T> {
  readonly length: number;
  [position: number]: T;
  slice(from?: number, to?: number): Sortable<T>;
  sort(compare: (a: T, b: T) => number): Sortable<T>;
}

/**
 * Stable merge sort that yields after every four runs of items. A million rows at once would block the member for seconds.
 * @param items overwritten by the sort
 */
export function* sortInSlices<List extends Sortable<List[number]>>(
  items: List,
  compare: (a: List[number], b: List[number]) => number,
  runItems = 1024,
): Slices<List> {
  const { length } = items;
  for (let low = 0; low < length; low += runItems) {
    if (low > 0 && low % (4 * runItems) === 0) yield;
    const run = items.slice(low, low + runItems).sort(compare);
    for (let i = 0; i < run.length; i++) items[low + i] = run[i]!;
  }
  if (length <= runItems) return items;
  let from: Sortable<List[number]> = items;
  let to = items.slice();
  for (let width = runItems; width < length; width *= 2) {
    for (let low = 0; low < length; low += 2 * width) {
      const middle = Math.min(low + width, length);
      const end = Math.min(middle + width, length);
      for (let out = low, left = low, right = middle; out < end; out++) {
        if (out % (4 * runItems) === 0) yield;
        const takesLeft = right >= end || (left < middle && compare(from[left]!, from[right]!) <= 0);
        to[out] = from[takesLeft ? left++ : right++]!;
      }
    }
    [from, to] = [to, from];
  }
  return from as List;
}
