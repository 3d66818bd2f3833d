/**
 * Loaded into a member with `--import`. It logs each pause of the main thread, which is the CPU time of that thread between two
 * runs of a timer. Unlike wall time, this does not grow on a busy machine. Linux only.
 */
import { openSync, readSync, writeSync } from 'node:fs';
import { isMainThread } from 'node:worker_threads';

const LOGGED_FROM_MS = 20;

if (isMainThread) {
  const file = openSync('/proc/thread-self/schedstat', 'r');
  const text = Buffer.alloc(64);
  const cpuMs = (): number => Number.parseInt(text.toString('latin1', 0, readSync(file, text, 0, 64, 0)), 10) / 1e6;
  let before = cpuMs();
  setInterval(() => {
    const pauseMs = cpuMs() - before;
    before += pauseMs;
    if (pauseMs >= LOGGED_FROM_MS) writeSync(2, `main thread paused for ${Math.round(pauseMs)} ms\n`);
  }, 5).unref();
}
