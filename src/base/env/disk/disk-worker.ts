import type * as Fs from 'node:fs';
import type * as Threads from 'node:worker_threads';
import type { fileNames } from '../../util/files/file-names.js';
import type { DiskShared, diskRunner } from './disk-runner.js';
import type { findLostPath } from './pinned-path.js';

/**
 * Program of a disk's worker: a thread of its own, so that other work in libuv's pool does not delay a WAL write. Started from
 * its source text (`toString`), because a Worker cannot load the .ts file in tests: it may use nothing from outside the function
 * but types.
 */
export function diskWorker(
  load: (name: string) => unknown,
  makeRunner: typeof diskRunner,
  makeNames: typeof fileNames,
  findLost: typeof findLostPath,
): void {
  const threads = load('node:worker_threads') as typeof Threads;
  const shared = threads.workerData as DiskShared;
  const { control } = shared;
  const port = threads.parentPort as Threads.MessagePort;
  const fs = load('node:fs') as typeof Fs;
  const runner = makeRunner(fs, makeNames(fs), shared, (pins) => findLost(fs, pins));

  let head = 0;
  let running = true;
  while (running) {
    const tail = Atomics.load(control, 0);
    if (head === tail) {
      Atomics.wait(control, 0, tail);
      continue;
    }
    for (; running && head !== tail; head = (head + 1) | 0) {
      running = runner.run(head);
      Atomics.store(control, 1, (head + 1) | 0);
    }
    const reports = runner.finish();
    if (reports.length > 0) port.postMessage(reports.length === 1 ? reports[0] : reports);
    if (Atomics.exchange(control, 2, 0) === 1) port.postMessage(0);
  }
  port.close();
}
