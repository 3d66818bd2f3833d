import { EventEmitter } from 'node:events';

type Events<T> = { [K in keyof T]: unknown[] };

/**
 * Emits an event, and keeps a listener's exception from the other listeners and from the connection that all watches and
 * leases share. The exception is thrown again as an uncaught one, as is an `error` that nobody listens to.
 */
export function tell<T extends Events<T>, K extends keyof T & string>(
  emitter: EventEmitter<T>,
  name: K,
  ...args: T[K]
): void {
  const listeners = EventEmitter.prototype.rawListeners.call(emitter, name);
  if (name === 'error' && listeners.length === 0) throwUncaught(args[0]);
  for (const listener of listeners) {
    try {
      listener.apply(emitter, args);
    } catch (err) {
      throwUncaught(err);
    }
  }
}

function throwUncaught(err: unknown): void {
  queueMicrotask(() => {
    throw err;
  });
}
