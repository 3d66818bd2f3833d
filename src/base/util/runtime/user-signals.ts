/**
 * Makes the process ignore SIGUSR1 and SIGUSR2, as etcd does. Scripts of logrotate send them. At SIGUSR1 Node would open its
 * debugger, which asks for no password. Every program calls this first; a library must not, since the process is not its own.
 */
export function ignoreUserSignals(): void {
  if (process.platform === 'win32') return;
  process.on('SIGUSR2', () => {});
  const nodeFlags = [...process.execArgv, process.env.NODE_OPTIONS ?? ''].join(' ');
  if (/--(?:inspect|debug-port)/.test(nodeFlags)) return;
  process.on('SIGUSR1', () => {});
  // The signal may have arrived while Node was starting.
  if (process.features.inspector) void import('node:inspector').then((inspector) => inspector.close());
}

/** Statement that does the same, for the start of a short program for `node -e`. */
export const IGNORE_USER_SIGNALS = "for (const name of ['SIGUSR1', 'SIGUSR2']) process.on(name, () => {});";
