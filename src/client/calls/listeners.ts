import { EventEmitter } from 'node:events';
import type { KeelError } from '../errors.js';

type Events<T> = { [K in keyof T]: unknown[] };

/**
 * Emits an event, and keeps a listener's exception from the other listeners and from the connection that all watches and
 * leases share. The exception is thrown again as an uncaught one.
 */
export function tell<T extends Events<T>, K extends keyof T & string>(
  emitter: EventEmitter<T>,
  name: K,
  ...args: T[K]
): void {
  const listeners = EventEmitter.prototype.rawListeners.call(emitter, name);
  for (const listener of listeners) {
    try {
      listener.apply(emitter, args);
    } catch (err) {
      throwUncaught(err);
    }
  }
}

/**
 * Reports that a helper has stopped for good. Without a listener that is a warning: an uncaught error would end the program
 * for something that happened in the store, such as a changed password.
 * @param subject such as "a live map"
 */
export function tellStopped<T extends Events<T> & { error: [KeelError] }>(
  emitter: EventEmitter<T>,
  subject: string,
  code: string,
  error: KeelError,
): void {
  const isHeard = EventEmitter.prototype.listenerCount.call(emitter, 'error') > 0;
  if (isHeard) return tell<T, 'error'>(emitter, 'error', ...([error] as T['error']));
  const detail = error.stack?.slice(error.stack.indexOf('\n') + 1);
  process.emitWarning(`${subject} has ended, and nobody listens to its 'error': ${error.message}`, { code, detail });
}

function throwUncaught(err: unknown): void {
  queueMicrotask(() => {
    throw err;
  });
}
