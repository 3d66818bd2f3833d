/** Replaces functions for as long as a simulation runs. Each replaced function asks whose call it is. */
import { EventEmitter } from 'node:events';
import type { SimProcess } from './sim-process.js';
import { currentProcess } from './sim-process.js';

/** The virtual form of a function. `real` calls the replaced one with `args`. */
export type Virtual = (
  caller: SimProcess,
  args: [never, never, never, ...unknown[]],
  real: () => unknown,
  self: never,
) => unknown;

/** These functions run in reverse order when the last simulation ends. */
export const restores: (() => void)[] = [];

/** A proxy keeps the function's properties, such as the one that util.promisify reads. */
export function diverted(original: () => unknown, virtual: Virtual): () => unknown {
  const apply = (real: () => unknown, self: unknown, args: Parameters<Virtual>[1]): unknown => {
    const caller = currentProcess();
    const callReal = () => Reflect.apply(real, self, args);
    return caller === undefined ? callReal() : virtual(caller, args, callReal, self as never);
  };
  return new Proxy(original, { apply });
}

export function divert(owner: object, virtuals: Record<string, Virtual>): void {
  for (const [name, virtual] of Object.entries(virtuals)) {
    if (name in owner) replace(owner, name, diverted(Reflect.get(owner, name), virtual));
  }
}

/** Makes a virtual form that calls the real function, and then only takes note of the call. */
export function noting(note: (caller: SimProcess, self: never, args: Parameters<Virtual>[1]) => void): Virtual {
  return (caller, args, real, self) => {
    const result = real();
    note(caller, self, args);
    return result;
  };
}

export function replace(owner: object, name: PropertyKey, value: unknown): void {
  const before = Object.getOwnPropertyDescriptor(owner, name);
  Object.defineProperty(owner, name, {
    value,
    writable: true,
    configurable: true,
    enumerable: before?.enumerable ?? false,
  });
  restores.push(() => {
    // Fake timers that were installed on top will put our function back, which passes all calls from outside a run on.
    if (Reflect.get(owner, name) !== value) return;
    if (before === undefined) Reflect.deleteProperty(owner, name);
    else Object.defineProperty(owner, name, before);
  });
}

const watchers = new WeakMap<EventEmitter, EventEmitter>();

/** Calls `note` before the next of each of these events. A listener would change the source: it makes a stream flow, and handles an error. */
export function beforeEvents(source: EventEmitter, events: readonly string[], note: () => void): void {
  const watcher = watchers.get(source) ?? new EventEmitter().setMaxListeners(0);
  for (const event of events) watcher.once(event, note);
  if (watchers.has(source)) return;
  watchers.set(source, watcher);
  const { emit } = source;
  source.emit = (event: string, ...args) => {
    if (watcher.listenerCount(event) > 0) watcher.emit(event);
    return emit.call(source, event, ...args);
  };
}
