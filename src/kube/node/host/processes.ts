/** Processes of this machine, from /proc (proc(5)). Without /proc it is only known whether they exist. */
import { spawnSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';

export interface ProcessFacts {
  readonly pid: number;
  readonly parent: number;
  readonly group: number;
  readonly session: number;
  /** Exited, but its parent has not read the exit status. */
  readonly isZombie: boolean;
  /** CPU time of the process, and of its children that have ended. */
  readonly cpuMs: number;
  /** Start time in ticks since boot: tells apart two processes with one id. */
  readonly began: string;
}

/** Length of a tick: USER_HZ is 100 wherever Node runs. */
const TICK_MS = 10;

/** @returns null if there is no such process */
export function processFacts(pid: number): ProcessFacts | null {
  let text: string;
  try {
    text = readFileSync(`/proc/${pid}/stat`, 'utf8');
  } catch {
    return null;
  }
  // The name in parentheses may hold any character.
  const fields = text.slice(text.lastIndexOf(')') + 2).split(' ');
  const number = (at: number): number => Number(fields[at - 3]);
  return {
    pid,
    parent: number(4),
    group: number(5),
    session: number(6),
    isZombie: fields[0] === 'Z' || fields[0] === 'X',
    cpuMs: (number(14) + number(15) + number(16) + number(17)) * TICK_MS,
    began: fields[22 - 3] ?? '',
  };
}

/** Start time as text, which differs for two processes with one id; '' if there is no such process. */
export function startTimeOf(pid: number): string {
  const facts = processFacts(pid);
  if (facts !== null || process.platform === 'linux') return facts?.began ?? '';
  return spawnSync('ps', ['-o', 'lstart=', '-p', String(pid)], { encoding: 'utf8' }).stdout?.trim() ?? '';
}

/** @param began '' if unknown */
export function isAlive(pid: number, began: string): boolean {
  const facts = processFacts(pid);
  if (facts !== null) return !facts.isZombie && (began === '' || facts.began === began);
  // Without free descriptors /proc cannot be read, although the process may run.
  try {
    process.kill(pid, 0);
    return true;
  } catch {
    return false;
  }
}

export function allProcesses(): ProcessFacts[] {
  let names: string[];
  try {
    names = readdirSync('/proc');
  } catch {
    return [];
  }
  return names
    .filter((name) => /^\d+$/.test(name))
    .map((name) => processFacts(Number(name)))
    .filter((facts) => facts !== null);
}

/** The process, its descendants, and all others in its session. */
export function familyOf(pid: number, all: readonly ProcessFacts[]): ProcessFacts[] {
  const found = new Set<number>([pid]);
  const session = all.find((one) => one.pid === pid)?.session ?? pid;
  for (let before = 0; before < found.size; ) {
    before = found.size;
    for (const one of all) if (one.session === session || found.has(one.parent)) found.add(one.pid);
  }
  return all.filter((one) => found.has(one.pid));
}

/** Processes that were started with this line in their environment, as far as we may read it; none without /proc. */
export function pidsWithEnv(line: string): number[] {
  return allProcesses()
    .map(({ pid }) => pid)
    .filter((pid) => {
      try {
        return `\0${readFileSync(`/proc/${pid}/environ`, 'latin1')}\0`.includes(`\0${line}\0`);
      } catch {
        return false;
      }
    });
}

/** Memory that is not backed by files, bytes; 0 if the process has ended. */
export function memoryOf(pid: number): number {
  try {
    const status = readFileSync(`/proc/${pid}/status`, 'latin1');
    const sizes = [...status.matchAll(/^Rss(?:Anon|Shmem):\s+(\d+) kB/gm)];
    return sizes.reduce((sum, [, size]) => sum + Number(size) * 1024, 0);
  } catch {
    return 0;
  }
}
