import { spawnSync } from 'node:child_process';
import { setTimeout as sleep } from 'node:timers/promises';
import type { ProcessFacts } from '../../../kube/node/host/processes.js';
import { allProcesses, isAlive, pidsWithEnv, processFacts, startTimeOf } from '../../../kube/node/host/processes.js';

/** Time between SIGTERM and SIGKILL. The next holder of the lock may be at work already. */
const GRACE_MS = 5000;
const POLL_MS = 100;

type Process = Pick<ProcessFacts, 'pid' | 'parent' | 'group' | 'began'>;

/** What another process needs to find a command's processes. */
export interface Origin {
  readonly pid: number;
  readonly began: string;
  readonly group: number | undefined;
  /** A line of the environment, in latin1, that only this command has. */
  readonly mark: string;
}

export function originOf(pid: number, mark: string): Origin {
  const { group } = processFacts(process.pid) ?? {};
  return { pid, began: startTimeOf(pid), group, mark: Buffer.from(mark).toString('latin1') };
}

/**
 * A command and the processes that it has started. A process group would be simpler, but Node makes one only with a new session, in
 * which the command would lose its terminal, and miss Ctrl-Z and a signal to keelctl's group.
 * On Linux, a process whose parent has ended is found by its environment, unless it has left the process group, as a daemon does.
 */
export class Family {
  readonly #origin: Origin;
  /** The start time of each process that was seen, parents first. */
  readonly #seen = new Map<number, string>();

  constructor(origin: Origin) {
    this.#origin = origin;
    this.#seen.set(origin.pid, origin.began);
  }

  /** @returns whether any process got the signal. 0 only looks for processes. */
  signal(signal: NodeJS.Signals | 0): boolean {
    const reached = this.#living().filter((pid) => {
      try {
        return process.kill(pid, signal);
      } catch {
        return false; // It has just ended, or belongs to another user.
      }
    });
    return reached.length > 0;
  }

  async untilEnded(): Promise<void> {
    while (this.signal(0)) await sleep(POLL_MS);
  }

  /** Sends SIGTERM, and later SIGKILL. Resolves when all processes have ended. */
  async stop(): Promise<void> {
    const killAt = performance.now() + GRACE_MS;
    this.signal('SIGTERM');
    while (this.signal(performance.now() < killAt ? 0 : 'SIGKILL')) await sleep(POLL_MS);
  }

  #living(): number[] {
    const { pid: first, began: firstBegan, group, mark } = this.#origin;
    const all = processTable();
    if (all.length === 0) return isAlive(first, firstBegan) ? [first] : [];
    const seen = this.#seen;
    for (const [pid, began] of seen) if (!all.some((one) => one.pid === pid && one.began === began)) seen.delete(pid);
    const marked = new Set(pidsWithEnv(mark));
    for (const one of all) if (marked.has(one.pid) && one.group === group) seen.set(one.pid, one.began);
    // The loop also visits the entries that it adds.
    for (const pid of seen.keys()) for (const one of all) if (one.parent === pid) seen.set(one.pid, one.began);
    return [...seen.keys()];
  }
}

/** Lists the processes that have not ended. The list is empty on Windows. */
function processTable(): Process[] {
  if (process.platform === 'linux') return allProcesses().filter(({ isZombie }) => !isZombie);
  const { stdout } = spawnSync('ps', ['-A', '-o', 'pid=,ppid=,pgid=,stat=,lstart='], { encoding: 'utf8' });
  const rows = (stdout ?? '').matchAll(/^ *(\d+) +(\d+) +(\d+) +[^Z ]\S* +(.*\S)/gm);
  return [...rows].map((row) => ({
    pid: Number(row[1]),
    parent: Number(row[2]),
    group: Number(row[3]),
    began: row[4]!,
  }));
}
