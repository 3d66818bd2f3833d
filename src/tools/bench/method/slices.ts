/**
 * Loads stores that run side by side, in slices. The speed of a shared host changes from one minute to the next, so only slices
 * that are close in time can be compared.
 */
import { setTimeout as sleep } from 'node:timers/promises';

/** What a store has done after its last response, until it came to rest. */
export interface Background {
  readonly cpuMicros: number;
  readonly diskBytes: number;
  /** The time that this work would have added to a load that keeps all cores busy. */
  readonly ms: number;
}

export interface Plan<T> {
  /** A load at a fixed rate leaves room for the other stores, so all get it at the same time. At full speed they take turns. */
  readonly isPaced: boolean;
  /** Slices for each store, at most. */
  readonly slices: number;
  /** Ends the measurement early. @param results the slices so far, by store */
  readonly isEnough?: (results: readonly (readonly T[])[]) => boolean;
}

export interface Steps<S, T> {
  /** Sends one slice of the load, and resolves with its last response. */
  load(store: S): Promise<T>;
  /** Waits until the store's background work has ended. @returns the slice with the cost of that work */
  finish(store: S, slice: T): Promise<T>;
}

/** @returns the slices of each store, in the order of `stores`; those at the same index form a pair */
export async function inSlices<S, T>(stores: readonly S[], plan: Plan<T>, steps: Steps<S, T>): Promise<T[][]> {
  const results = stores.map((): T[] => []);
  for (let i = 0; i < plan.slices && !plan.isEnough?.(results); i++) {
    // The order is reversed each time, so that a host that slows down steadily favours no store.
    const order = i % 2 === 0 ? [...stores.entries()] : [...stores.entries()].reverse();
    if (plan.isPaced) await Promise.all(order.map(async ([at, store]) => results[at]!.push(await steps.load(store))));
    else for (const [at, store] of order) results[at]!.push(await steps.finish(store, await steps.load(store)));
  }
  return results;
}

/**
 * Draws the moments of calls from clients that do not know of each other. Each store gets its own draw: with the same moments, one
 * store would always wait for the other. The number of calls is fixed, so that the slices of all stores last equally long.
 * @returns milliseconds from the start of the slice, in order
 */
export function arrivals(calls: number, perSecond: number): Float64Array {
  return Float64Array.from({ length: calls }, () => (Math.random() * calls * 1000) / perSecond).sort();
}

/** Waits for a moment of `performance.now()`. A timer may fire early, and a call that is sent early would seem faster than it is. */
export async function sleepUntil(moment: number, { ref = true } = {}): Promise<void> {
  for (let now = performance.now(); now < moment; now = performance.now()) await sleep(moment - now, null, { ref });
}
