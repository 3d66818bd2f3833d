import { decodeKeyValue, encodeKeyValue, stripValue } from '../../../base/wire/key-value.js';
import { EMPTY } from '../../../base/wire/reader.js';
import type { PlannedRow } from './chunk.js';
import type { RangePlan } from './plan.js';
import type { ReadTask, RowSource } from './row-source.js';
import { hasFilter, isInKeyOrder } from './select.js';

/** Makes the rows of a response with keys_only: from the plan if it has them, else from the index, else from the stored rows. */
export class KeysOnlyRows {
  readonly #plan: RangePlan;
  readonly #source: RowSource;
  /** The key at which the walk of the index continues. */
  #from: string;
  #previousFrom = '';

  constructor(plan: RangePlan, source: RowSource) {
    this.#plan = plan;
    this.#source = source;
    this.#from = plan.req.key;
  }

  /** Moves the walk back, so that the rows of the last `make` can be made again. */
  rewind(): void {
    this.#from = this.#previousFrom;
  }

  /** @param planned the next rows of the plan */
  *make(planned: readonly PlannedRow[]): ReadTask<Buffer[]> {
    this.#previousFrom = this.#from;
    const rows = planned.map(({ ready }) => ready);
    if (rows.includes(null) && isInKeyOrder(this.#plan.req)) yield* this.#fillFromIndex(planned, rows);
    const missing = planned.filter((_, at) => rows[at] === null);
    let at = 0;
    yield* this.#source.fetchEach(missing, (row, { bytes }) => {
      at = rows.indexOf(null, at);
      rows[at] = withoutValue(row, bytes);
    });
    const last = rows.at(-1);
    if (last && this.#source.view !== null) this.#from = `${decodeKeyValue(last).key}\0`;
    return rows as Buffer[];
  }

  *#fillFromIndex(planned: readonly PlannedRow[], rows: (Buffer | null)[]): ReadTask<void> {
    let at = 0;
    // Walk at the plan's revision only until the read gets a view: the index is then about to lose that revision.
    while (this.#source.view === null) {
      at = this.#fillFromSlice(planned, rows, at);
      if (at === planned.length) return;
      yield;
    }
    this.#fillUnchanged(planned, rows);
  }

  /** Makes the rows of the keys that have not changed since the plan's revision. The index still has the states of these keys. */
  #fillUnchanged(planned: readonly PlannedRow[], rows: (Buffer | null)[]): void {
    const positions = new Map(planned.map(({ main, sub }, at) => [`${main}.${sub}`, at]));
    for (const state of this.#plan.currentStatesFrom(this.#from, planned.length)) {
      const at = positions.get(`${state.main}.${state.sub}`);
      if (at !== undefined && state.knownFrom === 'index') rows[at] ??= encodeKeyValue(state);
    }
  }

  /** @returns the position of the first row after this slice */
  #fillFromSlice(planned: readonly PlannedRow[], rows: (Buffer | null)[], first: number): number {
    const statesMax = hasFilter(this.#plan.req) ? Number.POSITIVE_INFINITY : planned.length - first;
    const { found, next } = this.#plan.walkFrom(this.#from, statesMax);
    let at = first;
    let lastKey: string | null = null;
    for (const state of found.states) {
      const wanted = planned[at];
      if (wanted === undefined) break;
      lastKey = state.key;
      if (state.main !== wanted.main || state.sub !== wanted.sub) continue;
      if (state.knownFrom === 'index') rows[at] ??= encodeKeyValue(state);
      at++;
    }
    this.#from = lastKey === null ? next! : `${lastKey}\0`;
    return at;
  }
}

/** An imported row may name a lease that does not exist. The plan has sized such a row without the lease, so the lease is removed here. */
function withoutValue(row: Buffer, plannedBytes: number): Buffer {
  const stripped = stripValue(row);
  if (stripped.length === plannedBytes) return stripped;
  return encodeKeyValue({ ...decodeKeyValue(row), value: EMPTY, lease: 0n });
}
