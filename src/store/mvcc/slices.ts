/** Keys that a transaction may still look at or change in this turn. At 0 the transaction yields, and the store refills the budget. */
export interface Turn {
  keys: number;
}

/** Part of a transaction, which stays open until the generator returns: half a million keys take a second. */
export type Slices<T> = Generator<undefined, T>;
