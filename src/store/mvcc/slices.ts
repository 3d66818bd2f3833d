/** Keys that a transaction may still look at or change in this turn. At 0 the transaction yields, and the store refills the budget. */
export interface Turn {
  keys: number;
}

/** A part of a transaction that runs over several turns. The transaction stays open until the generator returns. */
export type Slices<T> = Generator<undefined, T>;
