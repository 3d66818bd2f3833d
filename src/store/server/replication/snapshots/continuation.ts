import type { MvccStore } from '../../../mvcc/index.js';
import {
  encodeRevision,
  FINISHED_COMPACT,
  isTombstone,
  mainOf,
  SCHEDULED_COMPACT,
  subOf,
} from '../../../mvcc/index.js';
import type { StoredBackend } from '../../../storage/backend/index.js';
import { BackendError, Bucket, rowCrc } from '../../../storage/backend/index.js';
import type { ChunkRow } from '../../../storage/snapshot/index.js';

/**
 * Checks that a snapshot continues this member's writes. Raft cannot tell, because the leader no longer has the entries to compare.
 *
 * A member applies only committed entries, so a sound leader has made the same write at each of this member's revisions. A leader that old
 * copies have elected has not reached the member's revision, or has given it to another write. A compaction may have removed that write
 * from the snapshot, and then the newest write before it that is left is compared.
 */
export class Continuation {
  readonly #backend: StoredBackend;
  readonly #mvcc: MvccStore;
  readonly #ownRevision: number;
  /** The snapshot's revision, as far as its rows have arrived. An empty store has revision 1. */
  #revision = 1;
  /** The snapshot's last write up to `#ownRevision`. */
  #write: { readonly main: number; readonly sub: number; readonly isTombstone: boolean; readonly crc: number } | null =
    null;

  constructor(backend: StoredBackend, mvcc: MvccStore) {
    this.#backend = backend;
    this.#mvcc = mvcc;
    this.#ownRevision = mvcc.currentRev;
  }

  /** Takes the snapshot's next row. */
  add({ bucket, key, value, crc }: ChunkRow): void {
    if (bucket === Bucket.meta && (key.equals(SCHEDULED_COMPACT) || key.equals(FINISHED_COMPACT)))
      this.#revision = Math.max(this.#revision, mainOf(value));
    if (bucket !== Bucket.key) return;
    const main = mainOf(key);
    this.#revision = Math.max(this.#revision, main);
    if (main <= this.#ownRevision) this.#write = { main, sub: subOf(key), isTombstone: isTombstone(key), crc };
  }

  /** Call it after the last row. @returns a revision of this member that the snapshot lacks, or null */
  lackingRevision(): number | null {
    if (this.#revision < this.#ownRevision) return this.#ownRevision;
    const write = this.#write;
    if (write === null || write.main <= this.#mvcc.compactRev) return null;
    const key = encodeRevision(write.main, write.sub, write);
    try {
      const own = this.#backend.get(Bucket.key, key);
      return own !== undefined && rowCrc(Bucket.key, key, own) === write.crc ? null : write.main;
    } catch (err) {
      // The backend has reported its damage, and a damaged row proves nothing about the leader.
      if (err instanceof BackendError) return null;
      throw err;
    }
  }
}
