/**
 * Runs checked expressions, and counts what they cost. A long run lets others in, and goes on by
 * starting again: macros and costly calls keep what they have done, and the rest of an expression is quick.
 */
import { isLongTurn, yieldIfBusy } from '../../util/turn.js';
import type { Value } from './values.js';

/** Thrown when a run has cost more than it may. */
export class CostExceeded extends Error {
  override readonly name = 'CostExceeded';
}

/** Thrown to end a run, which may start again once this is resolved. */
export class Pause extends Error {
  override readonly name = 'Pause';
  readonly until: () => Promise<void>;

  constructor(until: () => Promise<void>) {
    super('paused');
    this.until = until;
  }
}

/** Cost between two looks at the clock, and of a call whose result is kept: at most a few ms. */
export const LONG_COST = 1000;

/** Counts the cost in cel-go's units: about one for each step. */
export class Meter {
  cost = 0;
  readonly #limit: number;
  #nextLook = 0;

  constructor(limit: number) {
    this.#limit = limit;
  }

  /** @throws CostExceeded */
  spend(cost: number): void {
    this.cost += cost;
    if (this.cost > this.#limit) throw new CostExceeded('operation cancelled: actual cost limit exceeded');
  }

  /** Lets others in if this has taken long. Call it when the progress so far is kept. @throws Pause */
  breathe(): void {
    if (this.cost < this.#nextLook) return;
    this.#nextLook = this.cost + LONG_COST;
    if (isLongTurn()) throw new Pause(yieldIfBusy);
  }
}

export interface Run {
  readonly meter: Meter;
  /** Values of the declared variables. */
  readonly global: (name: string) => Value | undefined;
  /** Values of the variables that macros name. */
  readonly locals: Value[];
  /** Work that is not to be done again in this run, or in the current round of the macro around it. */
  readonly kept: (Kept | undefined)[];
}
export type Step = (run: Run) => Value;

export interface Kept {
  /** Undefined while a macro is under way. */
  result: Value | undefined;
  /** Cost of the run until then. */
  cost: number;
}

/** @param work goes on where a Pause ended it */
export async function runResumable<T>(work: () => T): Promise<T> {
  for (;;) {
    await yieldIfBusy();
    try {
      return work();
    } catch (error) {
      if (!(error instanceof Pause)) throw error;
      await error.until();
    }
  }
}
