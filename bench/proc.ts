import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { arch, cpus, release, totalmem } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { cpuMicros, statMicros } from '../src/tools/bench/costs.js';

export { cpuMicros, writtenBytes } from '../src/tools/bench/costs.js';

/** @returns CPU time of the children of this process that have ended */
export const childrenMicros = (): number => statMicros(process.pid, 16);

/** @returns CPU time of the load generators so far: this process, and its children that have ended */
export const generatorMicros = (): number => cpuMicros(process.pid) + childrenMicros();

export const residentBytes = (pid: number): number => processMemory(pid).resident;

export interface ProcessMemory {
  resident: number;
  peak: number;
  /** Resident pages of mapped files, which the system can reclaim. A memory-mapped store counts here. */
  files: number;
  /** Resident pages that the system cannot reclaim, and for which a container is killed. */
  anonymous: number;
}

export function processMemory(pid: number): ProcessMemory {
  const status = readFileSync(`/proc/${pid}/status`, 'latin1');
  const of = (name: string): number => Number(new RegExp(`${name}:\\s+(\\d+) kB`).exec(status)?.[1] ?? 0) * 1024;
  return { resident: of('VmRSS'), peak: of('VmHWM'), files: of('RssFile') + of('RssShmem'), anonymous: of('RssAnon') };
}

/** Lets the peak memory of a process begin again at what is resident now. */
export function resetPeak(pid: number): void {
  writeFileSync(`/proc/${pid}/clear_refs`, '5');
}

/** Watches all cores for one second. @returns the share of their time in which they ran any program, from 0 to 1 */
export async function busyShare(): Promise<number> {
  const busyMs = () => cpus().reduce((sum, { times }) => sum + times.user + times.nice + times.sys + times.irq, 0);
  const [before, began] = [busyMs(), performance.now()];
  await sleep(1000);
  return Math.min(1, (busyMs() - before) / ((performance.now() - began) * cpus().length));
}

/** Describes the machine of a run, one line for each property. */
export function machine(folder: string): Record<string, string> {
  return {
    cpu: `${cpus().length} x ${cpus()[0]?.model.trim() ?? 'unknown'}`,
    memory: `${(totalmem() / 2 ** 30).toFixed(1)} GiB`,
    kernel: `${release()} ${arch()}`,
    node: process.version,
    disk: fileSystem(folder),
    load: readFileSync('/proc/loadavg', 'latin1').trim(),
  };
}

/** The kind of file system decides what an fsync costs. */
function fileSystem(folder: string): string {
  try {
    const lines = execFileSync('df', ['-T', folder], { encoding: 'utf8' }).trim().split('\n');
    const [device, type] = lines.at(-1)!.split(/\s+/);
    return `${type} on ${device}`;
  } catch {
    return 'unknown';
  }
}
