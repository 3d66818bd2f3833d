import { readFileSync } from 'node:fs';

let hasSchedstat: boolean | undefined;
let lastMs = 0;

/**
 * Returns the milliseconds in which this thread has run or waited for a CPU. Only Linux counts both. Elsewhere the event loop's active time
 * stands in, which lacks the wait after a wake-up, and includes a suspension of the process in the middle of its work.
 */
export function busyMs(): number {
  hasSchedstat ??= readSchedstat() > 0;
  return hasSchedstat ? readSchedstat() : performance.eventLoopUtilization().active;
}

function readSchedstat(): number {
  try {
    const [runNs, waitNs] = readFileSync('/proc/thread-self/schedstat', 'latin1').split(' ');
    lastMs = (Number(runNs) + Number(waitNs)) / 1e6;
  } catch {
    // The system has no such file, or the process is out of file descriptors for now.
  }
  return lastMs;
}
