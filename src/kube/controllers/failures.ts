/**
 * Keeps the failure of one object from the other objects and duties of a sync. A policy or a webhook may reject the
 * writes of one object for ever, so a sync leaves out only what depends on a failed write, and reports it at its end.
 */
import type { Controller, ControllerContext, ControllerParts } from '../kit/index.js';
import { isConflict, runController } from '../kit/index.js';
import { attemptAll } from '../util/attempt-all.js';

/** Limit for the calls of `tryAll` that are under way. */
const AT_ONCE = 16;
/** Longest wait after a failed sync. The backoff of the queue alone would grow to 1,000 s. */
const RETRY_MAX_MS = 60_000;

export class Failures {
  readonly #errors: unknown[] = [];

  add(error: unknown): void {
    this.#errors.push(error);
  }

  /** Waits for work on which the rest of the sync does not depend. @returns undefined if it has failed */
  async keep<T>(work: Promise<T>): Promise<T | undefined> {
    try {
      return await work;
    } catch (err) {
      this.add(err);
      return undefined;
    }
  }

  /** The first failure, or undefined. Conflicts come last, because they are not logged. */
  get first(): Error | undefined {
    return (this.#errors.find((err) => !isConflict(err)) ?? this.#errors[0]) as Error | undefined;
  }
}

/** Calls `act` for all items, several at a time. @throws the first failure, after all items were tried */
export function tryAll<T>(items: Iterable<T>, act: (item: T) => Promise<unknown>): Promise<void> {
  const all = [...items];
  return attemptAll(all, act, Math.min(all.length, AT_ONCE));
}

interface Duties extends Omit<ControllerParts, 'sync'> {
  /** May return the ms after which to look at the key again. That time also counts if it has kept failures. */
  readonly sync: (key: string, failures: Failures) => Promise<number | undefined> | Promise<void>;
}

/** Runs a controller whose sync has several duties, or writes several objects. */
export function runDuties(context: ControllerContext, parts: Duties): Controller {
  const { name, queue = context.queue(name) } = parts;
  return runController(context, {
    ...parts,
    queue,
    async sync(key) {
      const failures = new Failures();
      const again = await failures.keep<unknown>(parts.sync(key, failures));
      // Of these times and the queue's backoff, the earliest counts.
      if (typeof again === 'number') queue.addAfter(key, again);
      if (failures.first === undefined) return;
      queue.addAfter(key, RETRY_MAX_MS);
      throw failures.first;
    },
  });
}
