/** Signals that ask a program to stop. Windows has Ctrl-C, Ctrl-Break (SIGBREAK) and a closed console (SIGHUP). */
export const STOP_SIGNALS: readonly NodeJS.Signals[] =
  process.platform === 'win32' ? ['SIGINT', 'SIGBREAK', 'SIGHUP'] : ['SIGINT', 'SIGTERM'];

/** The same for a program that belongs to its terminal, and ends with it. */
export const TERMINAL_STOP_SIGNALS: readonly NodeJS.Signals[] = [...new Set([...STOP_SIGNALS, 'SIGHUP' as const])];
