/** A run is split in two when it reaches this many keys, which bounds the keys that an insertion moves. */
const RUN_MAX = 512;

export class SortedKeys {
  /** Sorted runs, none of them empty. Each key of a run is below all keys of the next. */
  readonly #runs: string[][] = [];

  constructor(keys: Iterable<string>) {
    const sorted = [...keys].sort();
    for (let at = 0; at < sorted.length; at += RUN_MAX / 2) this.#runs.push(sorted.slice(at, at + RUN_MAX / 2));
  }

  /** Returns the lowest key that is not below `from`. */
  firstFrom(from: string): string | undefined {
    const run = this.#runs[this.#runOf(from)];
    return run?.[placeIn(run, from)];
  }

  /** Adds a key that is not in the set. */
  add(key: string): void {
    const at = this.#runOf(key);
    const run = this.#runs[at];
    if (run === undefined) return void this.#runs.push([key]);
    run.splice(placeIn(run, key), 0, key);
    if (run.length >= RUN_MAX) this.#runs.splice(at + 1, 0, run.splice(RUN_MAX / 2));
  }

  /** Removes a key that is in the set. */
  delete(key: string): void {
    const at = this.#runOf(key);
    const run = this.#runs[at] as string[];
    run.splice(placeIn(run, key), 1);
    if (run.length === 0) this.#runs.splice(at, 1);
  }

  /** Finds the first run that reaches up to `key`, or else the last run. */
  #runOf(key: string): number {
    const runs = this.#runs;
    return firstIndex(runs.length - 1, (i) => (runs[i]?.at(-1) as string) >= key);
  }
}

function placeIn(run: readonly string[], key: string): number {
  return firstIndex(run.length, (i) => (run[i] as string) >= key);
}

/** Binary search for the first index below `end` from which `holds` is true; `end` if there is none. */
function firstIndex(end: number, holds: (index: number) => boolean): number {
  let low = 0;
  let high = end;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (holds(middle)) high = middle;
    else low = middle + 1;
  }
  return low;
}
