import { ROW_BYTES } from './chunk.js';
import type { RangePlan } from './plan.js';

/**
 * Totals over the plans of a transaction, which are built one after the other. The finished plans are summed up once, and the later ones
 * are still empty, so a total needs a look at only the current plan.
 */
export class PlanTotals {
  /** Whether any of the plans needs a sort. */
  readonly needsSort: boolean;
  readonly #plans: readonly RangePlan[];
  #at = 0;
  #finished = { memoryBytes: 0, rowBytes: 0, certainBytes: 0, pivotBytes: 0 };

  static ofComplete(plans: readonly RangePlan[]): PlanTotals {
    const totals = new PlanTotals(plans);
    for (const _ of plans) totals.finishOne();
    return totals;
  }

  constructor(plans: readonly RangePlan[]) {
    this.#plans = plans;
    this.needsSort = plans.some(({ needsSort }) => needsSort);
  }

  /** Goes on to the next plan. The current one must not change any more. */
  finishOne(): void {
    const { memoryBytes, rowBytes, certainBytes, pivotBytes } = this;
    this.#finished = { memoryBytes, rowBytes, certainBytes, pivotBytes };
    this.#at++;
  }

  get isComplete(): boolean {
    return this.#plans.at(-1)?.isComplete ?? true;
  }

  get memoryBytes(): number {
    return this.#finished.memoryBytes + (this.#plans[this.#at]?.memoryBytes ?? 0);
  }

  /** Memory of the rows if all of them are held at once. */
  get rowBytes(): number {
    return this.#finished.rowBytes + this.#ofCurrent(rowBytesOf);
  }

  /** Lower bound of the response's size in bytes. */
  get certainBytes(): number {
    return this.#finished.certainBytes + this.#ofCurrent(certainBytesOf);
  }

  /** The ranges are sorted one at a time, so only the largest pivot counts. */
  get pivotBytes(): number {
    return Math.max(this.#finished.pivotBytes, this.#plans[this.#at]?.pivotBytes ?? 0);
  }

  #ofCurrent(bytesOf: (plan: RangePlan) => number): number {
    const plan = this.#plans[this.#at];
    return plan === undefined ? 0 : bytesOf(plan);
  }
}

function rowBytesOf({ bytes, rows, req }: RangePlan): number {
  return bytes + ROW_BYTES * (req.limit > 0 ? Math.min(req.limit, rows.length) : rows.length);
}

/** A pending sort with a limit counts as 0, since it may still drop the large rows. */
function certainBytesOf({ needsSort, req, bytes }: RangePlan): number {
  return needsSort && req.limit > 0 ? 0 : bytes;
}
