/** Preloaded into a member, this takes the sync of the WAL's segments out. The suite must then fail. */
import type * as Fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import threads from 'node:worker_threads';

function skipWalSyncs(fs: typeof Fs): void {
  const { fdatasyncSync } = fs;
  fs.fdatasyncSync = (fd) => {
    if (!fs.readlinkSync(`/proc/self/fd/${fd}`).endsWith('.wal')) fdatasyncSync(fd);
  };
}

// The WAL is synced by the disk's thread. That thread starts from source text, and loads no preloaded module.
threads.Worker = new Proxy(threads.Worker, {
  construct: (Worker, [program, options]) =>
    new Worker(options?.eval ? `(${skipWalSyncs})(require('node:fs')); ${program}` : program, options),
});
syncBuiltinESMExports();
