/** A thread of the target's process, which ends it when one input never returns or memory runs away. */
import { writeSync } from 'node:fs';
import { workerData } from 'node:worker_threads';

const CPU_SECONDS_MAX = 30;
/** Bounds an input that waits forever without using the CPU. */
const WALL_SECONDS_MAX = 180;
const RESIDENT_BYTES_MAX = 3 * 2 ** 30;

const started = workerData as Int32Array;
let last = { count: -1, cpu: process.cpuUsage(), seconds: 0 };

function end(problem: string): void {
  writeSync(2, `${problem}\n`);
  process.kill(process.pid, 'SIGKILL');
}

setInterval(() => {
  const count = Atomics.load(started, 0);
  if (count !== last.count) last = { count, cpu: process.cpuUsage(), seconds: 0 };
  const { user, system } = process.cpuUsage(last.cpu);
  if (user + system > CPU_SECONDS_MAX * 1e6) end(`hang: one input took ${CPU_SECONDS_MAX} s of CPU`);
  if (++last.seconds > WALL_SECONDS_MAX) end(`hang: no result for ${WALL_SECONDS_MAX} s`);
  if (process.memoryUsage.rss() > RESIDENT_BYTES_MAX) end('out of memory: over 3 GiB resident');
}, 1000);
