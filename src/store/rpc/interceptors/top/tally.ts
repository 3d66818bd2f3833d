import type { Rng } from '../../../../base/util/rng.js';
import type { TopRow, TopTable } from '../../../../base/wire/index.js';

/** Maximum number of names in a tally. */
export const ROWS_MAX = 256;
/** Names are truncated to this many bytes. */
export const NAME_BYTES_MAX = 128;
/** Once a tally has been full, a new name is admitted at random: on average, once for this much of its load. */
const ADMISSION_LOAD = 64;

/**
 * Makes a row with all counts at zero. It is an object literal, whose fields V8 updates faster than the fields of the codec's
 * messages.
 */
export function newRow(name = '', estimated = false): TopRow {
  return {
    name,
    load: 0,
    calls: 0,
    bytesIn: 0,
    bytesOut: 0,
    keysRead: 0,
    errors: 0,
    watches: 0,
    backlog: 0,
    estimated,
  };
}

/** Adds the figures of `row` to `sum`. */
export function addRow(sum: TopRow, row: TopRow): void {
  sum.load += row.load;
  sum.calls += row.calls;
  sum.bytesIn += row.bytesIn;
  sum.bytesOut += row.bytesOut;
  sum.keysRead += row.keysRead;
  sum.errors += row.errors;
  sum.watches += row.watches;
  if (row.backlog > sum.backlog) sum.backlog = row.backlog;
}

/**
 * Counts by name in fixed memory. The counts are exact until the tally is full. Then it drops the lighter half of its rows, and admits
 * new names at random, in proportion to their load ("sample and hold", Estan and Varghese). So a heavy name soon has a row and keeps it,
 * while a flood of light names costs little CPU time. No count is ever too high.
 */
export class Tally {
  readonly #rng: Rng;
  #rows = new Map<string, TopRow>();
  #isPartial = false;
  /** The row that was used last. Consecutive calls often have the same name, and a comparison is faster than a look-up. */
  #last: TopRow | undefined;

  constructor(rng: Rng) {
    this.#rng = rng;
  }

  /** @param name one character for each byte */
  add(name: string, figures: TopRow): void {
    const row = this.#last?.name === name ? this.#last : (this.#rows.get(name) ?? this.#admit(name, weightOf(figures)));
    if (row === undefined) return;
    this.#last = row;
    addRow(row, figures);
  }

  get table(): TopTable {
    return { rows: [...this.#rows.values()], partial: this.#isPartial };
  }

  #admit(name: string, weight: number): TopRow | undefined {
    if (this.#isPartial && this.#rng.below(ADMISSION_LOAD) >= weight) return undefined;
    // Copy the name: it may be a slice of a large key, and would keep the whole key in memory.
    const row = newRow(Buffer.from(name, 'latin1').toString('latin1'), this.#isPartial);
    if (this.#rows.size >= ROWS_MAX) {
      const heavier = [...this.#rows.values()].sort((a, b) => weightOf(b) - weightOf(a)).slice(0, ROWS_MAX / 2);
      this.#rows = new Map(heavier.map((kept) => [kept.name, kept]));
      this.#isPartial = true;
    }
    this.#rows.set(row.name, row);
    return row;
  }
}

/** Returns the weight by which rows are kept. It includes open watches: they may cause no load, but a name with many must keep its row. */
export function weightOf({ load, watches }: TopRow): number {
  return load + watches;
}
