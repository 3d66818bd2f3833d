import { setTimeout } from 'node:timers/promises';
import { TIMEOUT_MS_MAX } from '../../base/util/time/timeout.js';

/** Waits for this time, or until `stop`. */
export function pause(ms: number, stop?: AbortSignal): Promise<void> {
  return setTimeout(Math.min(ms, TIMEOUT_MS_MAX), undefined, { signal: stop }).catch(() => {});
}
