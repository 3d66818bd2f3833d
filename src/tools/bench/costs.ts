/** What members spend on a work, as Linux and their own metrics count it. */
import { readFileSync } from 'node:fs';
import { text } from 'node:stream/consumers';
import { requestMember } from '../../cluster/member-request.js';
import type { Target } from './options.js';

/** USER_HZ, which is the same on every Linux that Node runs on. */
const TICKS_PER_SECOND = 100;
/** The field of /proc/PID/stat with the user time. The system time follows it. */
const USER_TIME_FIELD = 14;
const SYNC_COUNTS = /^etcd_disk_(?:wal_fsync|backend_commit)_duration_seconds_count (\S+)$/gm;

/** Totals over all members. */
export interface Costs {
  readonly cpuMicros: number;
  readonly diskBytes: number;
  /** Syncs of the log and commits of the store. Keel and etcd both need two or three syncs for such a commit. */
  readonly syncs: number;
}

/** @returns CPU time of a process and all its threads so far, user and system, in microseconds */
export const cpuMicros = (pid: number): number => statMicros(pid, USER_TIME_FIELD);

/** Adds two fields of stat, numbered as in proc(5). */
export function statMicros(pid: number, field: number): number {
  const stat = readFileSync(`/proc/${pid}/stat`, 'latin1');
  // The command in parentheses, field 2, may hold anything.
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  return ((Number(fields[field - 3]) + Number(fields[field - 2])) * 1e6) / TICKS_PER_SECOND;
}

/** @returns bytes that a process has had written to storage, in whole pages */
export function writtenBytes(pid: number): number {
  return Number(/^write_bytes: (\d+)/m.exec(readFileSync(`/proc/${pid}/io`, 'latin1'))?.[1]);
}

/**
 * Starts to count. The members' work for their metrics is left out.
 * @param target has the URLs of the members with these process ids
 * @returns a function that tells the costs since the start
 */
export async function countCosts(pids: readonly number[], target: Target): Promise<() => Promise<Costs>> {
  const sum = (of: (pid: number) => number): number => pids.reduce((total, pid) => total + of(pid), 0);
  const syncs = await countSyncs(target);
  const cpu = sum(cpuMicros);
  const disk = sum(writtenBytes);
  return async () => ({
    cpuMicros: sum(cpuMicros) - cpu,
    diskBytes: sum(writtenBytes) - disk,
    syncs: (await countSyncs(target)) - syncs,
  });
}

async function countSyncs({ endpoints, tls }: Target): Promise<number> {
  const metricsOf = (url: string) => requestMember(new URL(`${url}/metrics`), { timeoutMs: 0, tls }).then(text);
  const pages = await Promise.all(endpoints.map(metricsOf));
  return [...pages.join('\n').matchAll(SYNC_COUNTS)].reduce((sum, [, count]) => sum + Number(count), 0);
}
