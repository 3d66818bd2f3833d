/**
 * Loaded into our members by the bench (`node --import`): when bytes come and go, and when the log is synced, in microseconds
 * of the machine's monotonic clock, which all processes share. The first SIGURG begins, the next one writes the times to the
 * file named by KEEL_BENCH_HOPS, under this process's id.
 */
import { renameSync, writeFileSync } from 'node:fs';
import { createRequire, syncBuiltinESMExports } from 'node:module';
import { Socket } from 'node:net';

const require = createRequire(import.meta.url);
const threads = require('node:worker_threads');
const SYNCS_MAX = 1 << 20;
const seen = { syncing: [], synced: [] };
/** Number of syncs, then start and end of each. Only one thread syncs at a time. */
const syncTimes = new Float64Array(new SharedArrayBuffer(8 * (1 + 2 * SYNCS_MAX)));
let recording = false;

function now() {
  const [seconds, nanos] = process.hrtime();
  return seconds * 1e6 + nanos / 1e3;
}

function note(name) {
  if (recording) (seen[name] ??= []).push(now());
}

/** Calls `before` ahead of a method. */
function spy(owner, method, before) {
  const original = owner[method];
  owner[method] = function (...args) {
    before(this);
    return original.apply(this, args);
  };
}

spy(Socket.prototype, 'push', (socket) => note(`in:${socket.localPort}`));
spy(Socket.prototype, '_writeGeneric', (socket) => note(`out:${socket.localPort}`));

/** Runs in this thread, and in the disk's ahead of its program. */
function timeSyncs(times, max) {
  const fs = require('node:fs');
  const sync = fs.fdatasyncSync;
  const clock = () => process.hrtime().reduce((seconds, nanos) => seconds * 1e6 + nanos / 1e3);
  fs.fdatasyncSync = (fd) => {
    const at = 1 + 2 * (times[0] % max);
    times[at] = clock();
    sync(fd);
    times[at + 1] = clock();
    times[0]++;
  };
}

timeSyncs(syncTimes, SYNCS_MAX);
threads.Worker = new Proxy(threads.Worker, {
  construct(Worker, [program, options]) {
    if (options?.workerData?.control === undefined) return new Worker(program, options);
    const prefix = `(${timeSyncs.toString()})(require('node:worker_threads').workerData.syncTimes, ${SYNCS_MAX});`;
    return new Worker(prefix + program, { ...options, workerData: { ...options.workerData, syncTimes } });
  },
});
syncBuiltinESMExports();

process.on('SIGURG', () => {
  if (!recording) {
    recording = true;
    syncTimes[0] = 0;
    return;
  }
  recording = false;
  const count = Math.min(SYNCS_MAX, syncTimes[0]);
  for (let i = 0; i < count; i++) {
    seen.syncing.push(syncTimes[1 + 2 * i]);
    seen.synced.push(syncTimes[2 + 2 * i]);
  }
  const file = `${process.env.KEEL_BENCH_HOPS}.${process.pid}`;
  writeFileSync(`${file}.tmp`, JSON.stringify(seen));
  renameSync(`${file}.tmp`, file);
});
