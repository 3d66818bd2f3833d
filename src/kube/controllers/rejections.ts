import { slowStart } from '../kit/index.js';
import type { Failures } from './failures.js';

/**
 * Remembers which writes were rejected, for work that cannot try all its objects in each sync. Without that, an object
 * that a policy protects would take the first turn for ever.
 */
export class Rejections {
  /** Ids of the rejected writes by key of their owner, the latest last. */
  readonly #byOwner = new Map<string, Set<string>>();

  /**
   * Makes many writes, in growing batches. A rejection may concern one of them, or all, as that of a quota. So a failure
   * ends only the writes that were rejected before, and the next sync begins with another of those.
   * @param idOf tells writes apart from one sync to the next. Writes with the same id are expected to fail alike.
   * @returns the number of successes
   */
  async write<T>(
    owner: string,
    items: readonly T[],
    idOf: (item: T) => string,
    act: (item: T) => Promise<unknown>,
    failures: Failures,
  ): Promise<number> {
    let succeeded = 0;
    for (let left = this.inTurn(owner, items, idOf); left.length > 0; ) {
      let tried = 0;
      const { done, error } = await slowStart(left.length, (i) => {
        tried++;
        return this.note(owner, idOf(left[i]!), act(left[i]!));
      });
      succeeded += done;
      if (error !== null) failures.add(error);
      left = left.slice(tried).filter((item) => !this.#byOwner.get(owner)?.has(idOf(item)));
    }
    return succeeded;
  }

  /** Waits for a write, and notes whether it was rejected. */
  async note(owner: string, id: string, write: Promise<unknown>): Promise<void> {
    this.#byOwner.get(owner)?.delete(id);
    try {
      await write;
    } catch (err) {
      this.#byOwner.set(owner, (this.#byOwner.get(owner) ?? new Set<string>()).add(id));
      throw err;
    }
  }

  /** Returns the items in their order, but those that were rejected come last, and the latest of them at the end. */
  inTurn<T>(owner: string, items: readonly T[], idOf: (item: T) => string): T[] {
    const ranks = new Map([...(this.#byOwner.get(owner) ?? [])].map((id, rank) => [id, rank]));
    const rankOf = (item: T): number => ranks.get(idOf(item)) ?? -1;
    return items.toSorted((a, b) => rankOf(a) - rankOf(b));
  }

  forget(owner: string): void {
    this.#byOwner.delete(owner);
  }
}
