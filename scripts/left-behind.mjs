// @ts-check
/** Finds the processes that a run of tests has left behind, by a variable that they have inherited. It finds them only on Linux. */
import { readdirSync, readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';

/** Tests remove the variables that begin with KEEL or ETCD from their programs' environment, so this name begins with neither. */
const MARK = `TEST_RUN_${process.pid}`;
const GRACE_MS = 10_000;

/** Add this to the environment of the run. */
export const MARKED = { [MARK]: '1' };

/**
 * Kills the processes of the run that are still there. A process that was just told to stop gets some time to exit.
 * @returns the command lines of the killed processes
 */
export async function killLeftBehind() {
  const end = Date.now() + GRACE_MS;
  while (markedProcesses().length > 0 && Date.now() < end) await sleep(100);
  const commands = markedProcesses().map((pid) =>
    read(pid, 'cmdline')
      .replaceAll(/[\0\s]+/g, ' ')
      .trim(),
  );
  // A shell may start another process just before it is killed.
  for (let round = 0; round < 10 && markedProcesses().length > 0; round++) {
    markedProcesses().forEach(kill);
    await sleep(100);
  }
  return commands;
}

function markedProcesses() {
  if (process.platform !== 'linux') return [];
  const pids = readdirSync('/proc').filter((name) => /^\d+$/.test(name));
  return pids.filter((pid) => read(pid, 'environ').split('\0').includes(`${MARK}=1`));
}

/** @param {string} pid @param {string} file */
function read(pid, file) {
  try {
    return readFileSync(`/proc/${pid}/${file}`, 'utf8');
  } catch {
    // The process has exited, or belongs to another user.
    return '';
  }
}

/** @param {string} pid */
function kill(pid) {
  try {
    process.kill(Number(pid), 'SIGKILL');
  } catch {
    // The process has exited meanwhile.
  }
}
