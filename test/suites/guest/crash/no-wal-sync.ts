/** Preloaded into a member and its threads, this takes the sync of the WAL's segments out. The suite must then fail. */
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';

const { fdatasyncSync } = fs;
fs.fdatasyncSync = (fd) => {
  if (!fs.readlinkSync(`/proc/self/fd/${fd}`).endsWith('.wal')) fdatasyncSync(fd);
};
syncBuiltinESMExports();
