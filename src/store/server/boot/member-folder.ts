import { dirname } from 'node:path';
import type { Disk } from '../../../base/util/env.js';
import { fsyncIfAllowed } from '../../storage/wal/index.js';
import { ConfigError } from '../config.js';

/**
 * Creates a member's folder and syncs it, its parent, and every folder that had to be created above. A folder's name is
 * stored in its parent: without that fsync a power cut can take the name, and the whole log with it. Synced at every
 * start, since an earlier one may have crashed between mkdir and fsync.
 */
export function makeMemberFolder(disk: Disk, dataDir: string): void {
  const member = `${dataDir}/member`;
  const parents = [dataDir, dirname(dataDir)];
  for (let above = dirname(dataDir); !disk.isDirectory(above) && dirname(above) !== above; ) {
    above = dirname(above);
    parents.push(above);
  }
  disk.mkdirp(member);
  disk.fsyncDir(member);
  for (const parent of parents) fsyncIfAllowed(disk, parent);
}

/** Names that only a Keel member creates in `member/`: the store and the log's mark. */
const OWN = new Set(['keel', 'wal.synced']);

/**
 * Refuses to start on etcd's data. An etcd started by mistake on a folder of Keel leaves a database there too; such a
 * folder is still accepted.
 * @throws ConfigError
 */
export function refuseForeignFolder(disk: Disk, dataDir: string): void {
  const member = `${dataDir}/member`;
  if (disk.size(`${member}/snap/db`) < 0 || disk.list(member).some((name) => OWN.has(name))) return;
  throw new ConfigError(
    `${dataDir} holds a database of etcd (member/snap/db), and is left as it is; to move it, start that etcd, save a ` +
      'snapshot (keelctl snapshot save), and make a new folder of it (keelutl snapshot restore --data-dir)',
  );
}
