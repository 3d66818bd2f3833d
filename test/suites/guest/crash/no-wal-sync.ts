/** Preloaded into a member, this takes the sync of the WAL's segments out. The suite must then fail. */
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import threads from 'node:worker_threads';

const { fdatasyncSync } = fs;
fs.fdatasyncSync = (fd) => {
  if (!fs.readlinkSync(`/proc/self/fd/${fd}`).endsWith('.wal')) fdatasyncSync(fd);
};

// The WAL is synced by the disk's thread, and Keel's threads inherit no preloaded module.
threads.Worker = new Proxy(threads.Worker, {
  construct: (Worker, [program, options]) =>
    new Worker(program, { ...options, execArgv: [...(options?.execArgv ?? []), '--import', import.meta.url] }),
});
syncBuiltinESMExports();
