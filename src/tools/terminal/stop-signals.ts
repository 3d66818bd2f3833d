import { constants } from 'node:os';
import { isatty } from 'node:tty';

/**
 * Signals that ask a program to stop. Windows has Ctrl-C, Ctrl-Break (SIGBREAK) and a closed console (SIGHUP). It never delivers
 * SIGTERM, but a supervised member emits that signal itself when its parent closes their channel.
 */
export const STOP_SIGNALS: readonly NodeJS.Signals[] =
  process.platform === 'win32' ? ['SIGINT', 'SIGTERM', 'SIGBREAK', 'SIGHUP'] : ['SIGINT', 'SIGTERM'];

/** The standard streams that nohup takes off the terminal. That of macOS leaves stdin as it is. */
const REDIRECTED_BY_NOHUP = process.platform === 'linux' ? [0, 1, 2] : [1, 2];

/**
 * nohup makes a program ignore SIGHUP, but Node resets that before any script runs. So a program that starts without a terminal
 * counts as one under nohup.
 */
const IGNORES_HANGUP = process.platform !== 'win32' && !REDIRECTED_BY_NOHUP.some((fd) => isatty(fd));

/** The stop signals of a program that also cleans up when its terminal closes. */
export const TERMINAL_STOP_SIGNALS: readonly NodeJS.Signals[] = IGNORES_HANGUP
  ? STOP_SIGNALS
  : [...new Set([...STOP_SIGNALS, 'SIGHUP' as const])];

/** Lets a program under nohup outlive the session that has started it. */
export function obeyNohup(): void {
  if (IGNORES_HANGUP) process.on('SIGHUP', () => {});
}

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
