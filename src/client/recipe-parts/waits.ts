import { setMaxListeners } from 'node:events';
import { addAbortListener, removeAbortListener } from '../calls/abort-listeners.js';
import type { Caller } from '../calls/caller.js';
import { GrpcCode, isDeadline } from '../core/status.js';
import { KeelError } from '../errors.js';
import type { Bytes } from '../messages/bytes.js';
import type { KeyValue } from '../messages/results.js';
import type { BasicClient } from '../services/basic-client.js';
import type { WatchOptions } from '../services/watch.js';

/** Pause between two attempts of `persist`, each of which has already tried all members. */
export const RETRY_MS = 250;
/** A watch that is created this soon after a read, and not behind it, is taken to follow the store that was read. */
export const SAME_STORE_MS = 5000;
/** Pause before a read is repeated for a watch that may follow another store. Most often its member only lags. */
const READ_AGAIN_MS = 1000;

/** An AbortController that also follows other signals, with their reason. Abort it when done: that removes its listeners. */
export function following(...signals: (AbortSignal | undefined)[]): AbortController {
  const controller = new AbortController();
  setMaxListeners(0, controller.signal);
  for (const signal of signals) {
    if (signal === undefined || controller.signal.aborted) continue;
    const follow = () => controller.abort(signal.reason);
    if (signal.aborted) follow();
    addAbortListener(signal, follow);
    onAbort(controller.signal, () => removeAbortListener(signal, follow));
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

/** Settles as the promise does, unless the signal comes first. @throws KeelError ERR_CANCELED */
export function unless<T>(signal: AbortSignal, promise: Promise<T>): Promise<T> {
  return new Promise((resolve, reject) => {
    const giveUp = () => reject(KeelError.canceled(signal.reason));
    onAbort(signal, giveUp);
    void promise.then(resolve, reject).finally(() => signal.removeEventListener('abort', giveUp));
  });
}

/** Whether the same call may succeed later: the cluster was unreachable, without a leader, or overloaded. */
export function isTransient(err: unknown): err is KeelError {
  if (!(err instanceof KeelError)) return false;
  const { grpcCode, code, message } = err;
  return (
    grpcCode === GrpcCode.UNAVAILABLE || isDeadline({ code: grpcCode, message }) || code === 'ERR_TOO_MANY_REQUESTS'
  );
}

export function hasCode(err: unknown, code: KeelError['code']): boolean {
  return err instanceof KeelError && err.code === code;
}

/** Returns the error of a call whose write may be applied all the same, by an earlier or a later attempt. */
export function unsettled(err: unknown): unknown {
  return err instanceof KeelError ? err.with({ mayHaveHappened: true }) : err;
}

/** Repeats a call through outages, until the signal. A write needs a condition, since any attempt may be applied later. */
export async function persist<T>(caller: Caller, signal: AbortSignal | undefined, call: () => Promise<T>): Promise<T> {
  for (let mayHaveHappened = false; ; ) {
    try {
      return await call();
    } catch (err) {
      if (!isTransient(err)) throw mayHaveHappened ? unsettled(err) : err;
      mayHaveHappened ||= err.mayHaveHappened;
    }
    await pause(caller, RETRY_MS, signal);
  }
}

/**
 * Waits until the keys may have changed since they were read at a revision. That is at an event, and whenever one may be
 * hidden: after a compaction, and after the loss of a member, since the next one may have been restored from a backup.
 * @param isAwaited sees each event's key, and says whether the wait is over
 * @returns false if the signal came first
 */
export async function nextChange(
  client: BasicClient,
  key: Bytes,
  revision: number,
  options: WatchOptions,
  isAwaited: (kv: KeyValue) => boolean = () => true,
) {
  const { clock, timers } = client.caller.core.env;
  const began = clock.now();
  const watch = client.watch(key, { ...options, startRevision: revision + 1 });
  watch.cancelAtInterruption();
  watch.once('created', (createdAt) => {
    if (createdAt >= revision && clock.now() - began < SAME_STORE_MS) return;
    const timer = timers.set(READ_AGAIN_MS, () => watch.cancel());
    watch.once('end', () => timers.clear(timer));
  });
  try {
    for await (const { events } of watch) if (events.some(({ kv }) => isAwaited(kv))) return true;
  } catch (err) {
    if (!hasCode(err, 'ERR_COMPACTED')) throw err;
  }
  return !options.signal?.aborted;
}
