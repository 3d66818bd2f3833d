import type { Task } from '../../../../base/util/time/task.js';
import type { Archive, Chunks } from '../layout/file-bytes.js';
import { checkSum, gather, plainBytes, storedBytes } from '../layout/file-bytes.js';
import type { BackupFile } from '../layout/layout.js';
import { continues, DamagedFile } from '../layout/layout.js';
import { LogListing, listSnapshots } from '../layout/listing.js';
import { decodeLogFile } from '../layout/log-file.js';
import { checkSnapshot } from '../layout/snapshot-file.js';
import { Catalog } from './catalog.js';
import { BackupLogReader } from './log-reader.js';

export interface Verdict {
  /** The history's catalog, whose `problems` include the damaged files. */
  readonly checked: Catalog;
  /** Number of encrypted files for which only the checksum was verified, since there was no key. */
  readonly unopenedFiles: number;
}

/** Reads and checks every file of a history. @param onRead gets the number of bytes read since its last call */
export function verifyHistory(archive: Archive, listed: Catalog, onRead: (bytes: number) => void): Task<Verdict> {
  return verifyFrom(0, archive, listed, onRead);
}

/** Reads and checks only the files of the newest state: the newest snapshot, and the log after it. */
export function* verifyNewest(archive: Archive, history: string): Task<Verdict> {
  const all = yield* listSnapshots(archive.store, history);
  const index = all.at(-1)?.index ?? 0;
  const snapshots = all.filter((snapshot) => snapshot.index === index);
  return yield* verifyFrom(index + 1, archive, { history, snapshots }, () => {});
}

function* verifyFrom(
  logIndex: number,
  archive: Archive,
  listed: Pick<Catalog, 'history' | 'snapshots'>,
  onRead: (bytes: number) => void,
): Task<Verdict> {
  const { store, identities } = archive;
  const checked = new Catalog(listed.history);
  let unopenedFiles = 0;
  /** The last intact file of the log. */
  let end: BackupFile | null = null;

  function* checkLog(file: BackupFile, plain: Chunks): Task<void> {
    const bytes = yield* gather(plain);
    for (const before of listed.snapshots) if (continues(file, before.index)) decodeLogFile(file, bytes, before);
    decodeLogFile(file, bytes, end !== null && continues(file, end.index) ? end : null);
    end = file;
  }

  function* check(file: BackupFile, stored: Chunks): Task<void> {
    try {
      if (file.isEncrypted && identities.length === 0) {
        unopenedFiles++;
        if (file.sum === null) throw new DamagedFile(file, 'has lost its .sum file, so only --identity can check it');
        yield* checkSum(stored);
      } else yield* (file.first === 0 ? checkSnapshot : checkLog)(file, plainBytes(archive, file, stored));
      checked.add(file);
    } catch (err) {
      if (!(err instanceof DamagedFile)) throw err;
      checked.add(file, err.message);
    }
  }

  const snapshots = listed.snapshots.toReversed();
  const logs = new BackupLogReader(store, new LogListing(store, listed.history, logIndex));
  for (;;) {
    const open = yield* logs.next();
    while (snapshots.length > 0 && (open === null || (snapshots.at(-1) as BackupFile).index < open.file.index)) {
      const snapshot = snapshots.pop() as BackupFile;
      yield* check(snapshot, storedBytes(store, snapshot, onRead));
    }
    if (open === null) return { checked, unopenedFiles };
    yield* check(open.file, open.stored);
    onRead(open.file.size);
  }
}
