import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, openSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import type { Fail } from '../../../tools/terminal/fail.js';
import { TERMINAL_STOP_SIGNALS } from '../../../tools/terminal/stop-signals.js';
import type { Holding } from '../lease/hold.js';
import type { Origin } from './family.js';
import { Family, originOf } from './family.js';
import { startChild } from './start.js';

const HEARTBEAT_MS = 250;
/** Members raise a shorter TTL to this one, with the default election timeout. */
const TTL_MIN = 2;
const PASSED_ON: readonly NodeJS.Signals[] = [...TERMINAL_STOP_SIGNALS, 'SIGQUIT'];

/**
 * Runs a command, and stops it when the lock is lost. A stop signal to keelctl goes to the command, which keeps the lock while it
 * cleans up.
 * @returns how the command has failed, or null
 */
export async function runUnderLock(
  command: readonly string[],
  env: NodeJS.ProcessEnv,
  { key, revision, ttl, lost }: Holding,
): Promise<Fail | null> {
  const { pid, ended } = startChild(command, { ...env, ETCD_LOCK_KEY: `${key}`, ETCD_LOCK_REV: `${revision}` });
  if (pid === undefined) return ended;
  const origin = originOf(pid, `ETCD_LOCK_KEY=${key}`);
  const family = new Family(origin);
  const endWatchdog = startWatchdog(origin, ttl);
  let hasEnded = false;
  let isInterrupted = false;
  const passOn = (signal: NodeJS.Signals): void => {
    isInterrupted = true;
    // The background jobs that a shell leaves behind ignore SIGINT.
    if (hasEnded) family.signal('SIGTERM');
    else family.signal(comesFromTerminal(signal) ? 0 : signal);
  };
  for (const signal of PASSED_ON) process.on(signal, passOn);
  const done = ended.then(async () => {
    hasEnded = true;
    // A shell ends at a signal without waiting for its children.
    if (isInterrupted) await family.untilEnded();
  });
  await Promise.race([done, once(lost, 'abort')]);
  if (lost.aborted) await family.stop();
  for (const signal of PASSED_ON) process.off(signal, passOn);
  endWatchdog();
  return lost.aborted ? null : ended;
}

/** A terminal sends these signals to the command itself. Many programs skip their cleanup at a second one. */
function comesFromTerminal(signal: NodeJS.Signals): boolean {
  if (signal === 'SIGTERM' || signal === 'SIGHUP') return false;
  try {
    closeSync(openSync('/dev/tty', 'r'));
    return true;
  } catch {
    return process.platform === 'win32';
  }
}

/** @returns a function that ends the watchdog */
function startWatchdog(origin: Origin, ttl: number): () => void {
  const program = fileURLToPath(new URL('./watchdog.js', import.meta.url));
  // After this silence keelctl too finds its lease overdue, and so reports the loss if it is resumed.
  const silenceMs = Math.max(ttl, TTL_MIN) * 1000 + 2 * HEARTBEAT_MS;
  const args = [program, JSON.stringify(origin), `${silenceMs}`];
  const watchdog = spawn(process.execPath, args, { stdio: ['pipe', 'ignore', 'ignore'], detached: true });
  // Without a watchdog, the command is as safe as under etcdctl.
  watchdog.on('error', () => {}).stdin?.on('error', () => {});
  const heartbeat = setInterval(() => watchdog.stdin?.write('.'), HEARTBEAT_MS);
  return () => {
    clearInterval(heartbeat);
    watchdog.kill('SIGKILL');
  };
}
