import type { ObjectStore } from '../../../../base/util/interfaces/object-store.js';
import type { Task } from '../../../../base/util/time/task.js';
import type { Chunks } from '../layout/file-bytes.js';
import { storedBytes } from '../layout/file-bytes.js';
import type { BackupFile } from '../layout/layout.js';
import type { LogListing } from '../layout/listing.js';

/** Maximum number of files and bytes that are read ahead. A day of log is some 40,000 small files, each a round trip to S3. */
const AHEAD_FILES = 32;
const AHEAD_BYTES = 8 << 20;

export interface OpenFile {
  readonly file: BackupFile;
  readonly stored: Chunks;
}

/** Opens the files of a listing in order, and reads several files ahead. */
export class BackupLogReader {
  readonly #store: ObjectStore;
  readonly #listing: LogListing;
  readonly #ahead: OpenFile[] = [];
  #aheadBytes = 0;

  constructor(store: ObjectStore, listing: LogListing) {
    this.#store = store;
    this.#listing = listing;
  }

  /**
   * @param readsAhead false after a hole in the log, since most files after a hole are of no use
   * @returns null at the end
   */
  *next(readsAhead = true): Task<OpenFile | null> {
    while (this.#ahead.length < (readsAhead ? AHEAD_FILES : 1) && this.#aheadBytes < AHEAD_BYTES) {
      const file = yield* this.#listing.next();
      if (file === null) break;
      let stored = readsAhead ? storedBytes(this.#store, file) : null;
      this.#ahead.push({ file, stored: () => (stored ??= storedBytes(this.#store, file))() });
      this.#aheadBytes += file.size;
    }
    const open = this.#ahead.shift() ?? null;
    this.#aheadBytes -= open?.file.size ?? 0;
    return open;
  }
}
