import { readdirSync, readFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { writtenBytes } from '../costs.js';
import type { Background } from './slices.js';

/** The longest time for which each program keeps a write in memory before it commits it to its store. */
export const FLUSH_MS = { keel: 1000, etcd: 100 };
/** One heartbeat interval, so that an idle cluster does the same in every window. */
const WINDOW_MS = 100;
/** CPU time in a window from which the members are at work. Three idle members need about half of it. */
const BUSY_MICROS = 10_000;
const REST_MS_MAX = 10_000;

/**
 * Waits until the members have ended their background work. Members that cannot be observed, because they run elsewhere or this
 * is not Linux, are only given the time to flush.
 * @param flushMs the time within which the members may still begin such work
 */
export async function rest(pids: readonly number[], flushMs: number, signal?: AbortSignal): Promise<Background> {
  const total = (read: (pid: number) => number): number => pids.reduce((sum, pid) => sum + orZero(() => read(pid)), 0);
  const began = performance.now();
  const written = total(writtenBytes);
  let cpuMicros = 0;
  for (let before = total(threadsMicros); !signal?.aborted; ) {
    await sleep(WINDOW_MS);
    const now = total(threadsMicros);
    const isBusy = now - before > BUSY_MICROS;
    if (isBusy) cpuMicros += now - before;
    before = now;
    if (performance.now() - began > (isBusy ? REST_MS_MAX : flushMs + WINDOW_MS / 2)) break;
  }
  return { cpuMicros, diskBytes: total(writtenBytes) - written, ms: cpuMicros / 1000 / availableParallelism() };
}

/** @returns CPU time of one thread; it is finer than the 10 ms of `cpuMicros` */
export const threadMicros = (pid: number, thread: number | string): number =>
  Number.parseInt(readFileSync(`/proc/${pid}/task/${thread}/schedstat`, 'latin1'), 10) / 1000;

/** @returns CPU time of all threads of a process that are alive */
export const threadsMicros = (pid: number): number =>
  readdirSync(`/proc/${pid}/task`).reduce((sum, thread) => sum + orZero(() => threadMicros(pid, thread)), 0);

function orZero(read: () => number): number {
  try {
    return read();
  } catch {
    // The thread has ended, or the system has no such file.
    return 0;
  }
}
