import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { arch, cpus, release, totalmem } from 'node:os';

const TICKS_PER_SECOND = 100; // USER_HZ, the same on every Linux that Node runs on

/** @returns CPU time of a process and all its threads so far, user and system, in microseconds (Linux only) */
export const cpuMicros = (pid: number): number => statMicros(pid, 14);

/** @returns the same for the children of this process that have ended */
export const childrenMicros = (): number => statMicros(process.pid, 16);

/** @returns CPU time of the load generators so far: this process, and its children that have ended */
export const generatorMicros = (): number => cpuMicros(process.pid) + childrenMicros();

/** Adds two fields of stat, numbered as in proc(5). */
function statMicros(pid: number, field: number): number {
  const stat = readFileSync(`/proc/${pid}/stat`, 'latin1');
  // The command in parentheses, field 2, may hold anything.
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  return ((Number(fields[field - 3]) + Number(fields[field - 2])) * 1e6) / TICKS_PER_SECOND;
}

/** @returns CPU time of one thread, or of all that live; finer than the 10 ms of `cpuMicros` */
export function threadMicros(pid: number, thread?: number): number {
  const threads = thread === undefined ? readdirSync(`/proc/${pid}/task`) : [thread];
  const nanos = threads.map((id) => Number.parseInt(readFileSync(`/proc/${pid}/task/${id}/schedstat`, 'latin1'), 10));
  return nanos.reduce((sum, each) => sum + each) / 1000;
}

/** @returns bytes that a process has had written to storage, in whole pages */
export function writtenBytes(pid: number): number {
  return Number(/^write_bytes: (\d+)/m.exec(readFileSync(`/proc/${pid}/io`, 'latin1'))?.[1]);
}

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
