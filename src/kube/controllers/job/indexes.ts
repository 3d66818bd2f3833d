/** Completion indexes as text, as in a Job's status: `1,3-5`. */
import type { Pod } from '../../api/api-types.js';

export const INDEX = 'batch.kubernetes.io/job-completion-index';

/** A set of indexes as ranges: `0-2147483646` is a valid text. */
export class Indexes {
  /** First and last index of each range, in order, with gaps between the ranges. */
  readonly #ranges: [number, number][] = [];

  /** Parses the indexes below `limit`. Invalid parts are ignored. */
  static parse(text: string | undefined, limit: number): Indexes {
    const matches = (text ?? '').split(',').map((part) => /^(\d+)(?:-(\d+))?$/.exec(part.trim()));
    const ranges = matches.flatMap((match) =>
      match === null ? [] : [[Number(match[1]), Number(match[2] ?? match[1])]],
    );
    const indexes = new Indexes();
    for (const [first, last] of ranges.sort((a, b) => a[0]! - b[0]!)) indexes.add(first!, Math.min(last!, limit - 1));
    return indexes;
  }

  get size(): number {
    return this.#ranges.reduce((sum, [first, last]) => sum + last - first + 1, 0);
  }

  has(index: number): boolean {
    return this.nextMissing(index) !== index;
  }

  /** Returns the lowest index from this one on that is not in the set. */
  nextMissing(index: number): number {
    const range = this.#ranges[this.#placeOf(index)];
    return range !== undefined && range[0] <= index ? range[1] + 1 : index;
  }

  add(first: number, last = first): void {
    if (first > last) return;
    const from = this.#placeOf(first - 1);
    const joined: [number, number] = [Math.min(first, this.#ranges[from]?.[0] ?? first), last];
    let to = from;
    for (; to < this.#ranges.length && this.#ranges[to]![0] <= last + 1; to++)
      joined[1] = Math.max(last, this.#ranges[to]![1]);
    this.#ranges.splice(from, to - from, joined);
  }

  without(other: Indexes): Indexes {
    const rest = new Indexes();
    for (const [first, last] of this.#ranges) {
      for (let at = other.nextMissing(first); at <= last; ) {
        const end = Math.min(last + 1, other.#ranges[other.#placeOf(at)]?.[0] ?? last + 1);
        rest.add(at, end - 1);
        at = other.nextMissing(end);
      }
    }
    return rest;
  }

  /** Two adjacent indexes are listed separately. */
  toString(): string {
    return this.#ranges
      .map(([first, last]) => (first === last ? first : `${first}${last - first > 1 ? '-' : ','}${last}`))
      .join();
  }

  /** Place of the first range that does not end before the index. */
  #placeOf(index: number): number {
    let [low, high] = [0, this.#ranges.length];
    while (low < high) {
      const middle = (low + high) >> 1;
      if (this.#ranges[middle]![1] < index) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

/** Returns the completion index of a pod, or -1. */
export function indexOf(pod: Pod): number {
  const text = pod.metadata.annotations?.[INDEX];
  return text !== undefined && /^\d+$/.test(text) ? Number(text) : -1;
}
