/** Each of these bugs leaves out a sync, or ignores its failure. */
import type { GateBug } from './bug.js';

const HELD = 'test/e2e/syncs/held.test.ts';
const FAILED = 'test/e2e/syncs/failed.test.ts';
const ORDER = 'test/e2e/syncs/order.test.ts';

export const SYNC_BUGS: readonly GateBug[] = [
  {
    name: 'wal-never-synced',
    effect: 'A power cut loses acknowledged writes.',
    file: 'src/base/env/disk/disk-runner.ts',
    from: 'guarded(waitingFile, () => fs.fdatasyncSync(waitingFile));',
    to: 'if (lossy) guarded(waitingFile, () => fs.fdatasyncSync(waitingFile));',
    test: HELD,
    title: 'a single member acknowledges no write',
  },
  {
    name: 'wal-directory-not-synced',
    effect: 'A power cut loses the newest segment of the WAL, with its acknowledged writes.',
    file: 'src/base/env/disk/disk-runner.ts',
    from: 'guarded(fd, () => names.syncFolder(folder), folder);',
    to: 'guarded(fd, () => fs.accessSync(folder), folder);',
    test: ORDER,
    title: 'fills a WAL segment',
  },
  {
    name: 'leveldb-batch-not-synced',
    effect: 'A power cut loses rows whose entries the WAL has released.',
    file: 'src/base/env/disk/level-batch.ts',
    from: 'await batch._write(options);',
    to: 'await batch._write({ sync: options.sync && isBulk });',
    test: ORDER,
    title: 'writes a backup',
  },
  {
    name: 'value-file-not-synced',
    effect: 'After a power cut, rows point to large values that are gone.',
    file: 'src/base/env/disk/bulk-file.ts',
    from: 'promisify(fs.fdatasync)',
    to: 'promisify(fs.fstat)',
    test: ORDER,
    title: 'writes a backup',
  },
  {
    name: 'received-snapshot-not-named-durably',
    effect: 'After a power cut, a follower that has installed a snapshot looks for the store that it has deleted.',
    file: 'src/store/storage/backend/keel-file.ts',
    from: '  disk.fsyncDir(dir);\n',
    to: '  if (file.store === "db-1") disk.fsyncDir(dir);\n',
    test: ORDER,
    title: 'installs a snapshot of its leader',
  },
  {
    name: 'saved-snapshot-not-synced',
    effect: 'A power cut leaves an empty file where keelctl has reported a snapshot.',
    file: 'src/base/util/files/durable-file.ts',
    from: '    onFile(this.#part, () => fs.fsyncSync(this.#fd));\n',
    to: '',
    test: ORDER,
    title: 'save a snapshot, and keelutl restores it',
  },
  {
    name: 'restore-not-synced',
    effect: 'A power cut after a restore leaves a data directory without its store.',
    file: 'src/store/server/start/restore.ts',
    from: '    disk.fsyncDir(paths.memberFolder(dataDir));\n    disk.removeTree(making);',
    to: '    disk.removeTree(making);',
    test: ORDER,
    title: 'save a snapshot, and keelutl restores it',
  },
  {
    name: 'import-not-synced',
    effect: "A power cut during an import leaves a mix of etcd's files and Keel's.",
    file: 'src/store/server/start/import/index.ts',
    from: '    disk.fsyncDir(dirname(to));\n',
    to: '',
    test: ORDER,
    title: "imports etcd's files, with the WAL in",
  },
  {
    name: 'backup-name-not-synced',
    effect: 'A power cut loses files of a backup that were reported as written.',
    file: 'src/base/env/backup/folder-worker.ts',
    from: '    syncFolder(dirname(join(root, name)));',
    to: '    syncFolder(root);',
    test: ORDER,
    title: 'writes a backup',
  },
  {
    name: 'failed-directory-sync-ignored',
    effect: 'A snapshot is reported as saved although the disk has failed to store its name.',
    file: 'src/base/util/files/durable-file.ts',
    from: "'ENOTSUP', 'EBADF']",
    to: "'ENOTSUP', 'EBADF', 'EIO']",
    test: FAILED,
    title: 'fails the saving of a snapshot',
  },
];
