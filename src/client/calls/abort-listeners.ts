/**
 * All calls that share a signal share one listener on it. Node warns of a leak at a signal's eleventh listener, and takes
 * linear time to add each one.
 */

interface Shared {
  readonly listeners: Set<() => void>;
  dispatch(): void;
}

const bySignal = new WeakMap<AbortSignal, Shared>();

/** The listener must not throw. It is not called for a signal that has already fired. */
export function addAbortListener(signal: AbortSignal | undefined, listener: () => void): void {
  if (!signal || signal.aborted) return;
  (bySignal.get(signal) ?? share(signal)).listeners.add(listener);
}

export function removeAbortListener(signal: AbortSignal | undefined, listener: () => void): void {
  if (!signal) return;
  const shared = bySignal.get(signal);
  if (!shared?.listeners.delete(listener) || shared.listeners.size > 0) return;
  bySignal.delete(signal);
  signal.removeEventListener('abort', shared.dispatch);
}

function share(signal: AbortSignal): Shared {
  const listeners = new Set<() => void>();
  const dispatch = () => {
    for (const listener of listeners) {
      removeAbortListener(signal, listener);
      listener();
    }
  };
  const shared = { listeners, dispatch };
  signal.addEventListener('abort', dispatch);
  bySignal.set(signal, shared);
  return shared;
}
