import { constants } from 'node:os';

/** Signals that ask a program to stop. Windows has Ctrl-C, Ctrl-Break (SIGBREAK) and a closed console (SIGHUP). */
export const STOP_SIGNALS: readonly NodeJS.Signals[] =
  process.platform === 'win32' ? ['SIGINT', 'SIGBREAK', 'SIGHUP'] : ['SIGINT', 'SIGTERM'];

/** The same for a program that belongs to its terminal, and ends with it. */
export const TERMINAL_STOP_SIGNALS: readonly NodeJS.Signals[] = [...new Set([...STOP_SIGNALS, 'SIGHUP' as const])];

/**
 * Makes the first process of a container exit at a stop signal that the program does not handle, as during a member's start. The
 * kernel drops such a signal for PID 1, and the container would be killed only after its grace period.
 */
export function obeyStopSignalsAsPid1(): void {
  if (process.pid !== 1) return;
  for (const signal of STOP_SIGNALS) {
    process.on(signal, () => {
      if (process.listenerCount(signal) === 1) process.exit(128 + constants.signals[signal]);
    });
  }
}
