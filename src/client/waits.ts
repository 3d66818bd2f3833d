import { setMaxListeners } from 'node:events';
import type { Caller } from './caller.js';
import { GrpcCode } from './core/status.js';
import { KeelError } from './errors.js';
import type { Watch } from './watch.js';

/** Pause between two attempts of `persist`, each of which has already tried all members. */
const RETRY_MS = 250;

/** An AbortController that also follows other signals, with their reason. Abort it when done: that removes its listeners. */
export function following(...signals: (AbortSignal | undefined)[]): AbortController {
  const controller = new AbortController();
  setMaxListeners(0, controller.signal);
  for (const signal of signals) {
    if (signal === undefined || controller.signal.aborted) continue;
    const follow = () => controller.abort(signal.reason);
    if (signal.aborted) follow();
    signal.addEventListener('abort', follow);
    onAbort(controller.signal, () => signal.removeEventListener('abort', follow));
  }
  return controller;
}

function onAbort(signal: AbortSignal, fn: () => void): void {
  if (signal.aborted) fn();
  else signal.addEventListener('abort', fn, { once: true });
}

/** Waits on the client's timers. @throws KeelError ERR_CANCELED at the signal, or when the client is closed */
export function pause(caller: Caller, ms: number, signal?: AbortSignal): Promise<void> {
  const { timers } = caller.core.env;
  const stop = following(signal, caller.closed);
  return new Promise((resolve, reject) => {
    const timer = timers.set(ms, () => {
      resolve();
      stop.abort(null);
    });
    onAbort(stop.signal, () => {
      timers.clear(timer);
      if (stop.signal.reason !== null) reject(KeelError.canceled(stop.signal.reason));
    });
  });
}

/** Whether the same call may succeed later: the cluster was unreachable, without a leader, or overloaded. */
export function isTransient(err: unknown): err is KeelError {
  if (!(err instanceof KeelError)) return false;
  const { grpcCode, code } = err;
  return (
    grpcCode === GrpcCode.UNAVAILABLE || grpcCode === GrpcCode.DEADLINE_EXCEEDED || code === 'ERR_TOO_MANY_REQUESTS'
  );
}

export function hasCode(err: unknown, code: KeelError['code']): boolean {
  return err instanceof KeelError && err.code === code;
}

/** Repeats an idempotent call through outages, until the signal. */
export async function persist<T>(caller: Caller, signal: AbortSignal, call: () => Promise<T>): Promise<T> {
  for (;;) {
    try {
      return await call();
    } catch (err) {
      if (!isTransient(err)) throw err;
    }
    await pause(caller, RETRY_MS, signal);
  }
}

/** Waits for an event, or for a compaction, which may hide one. @returns false if the watch was cancelled first */
export async function nextChange(watch: Watch): Promise<boolean> {
  try {
    for await (const batch of watch) if (batch.events.length > 0) return true;
  } catch (err) {
    if (hasCode(err, 'ERR_COMPACTED')) return true;
    throw err;
  }
  return false;
}
