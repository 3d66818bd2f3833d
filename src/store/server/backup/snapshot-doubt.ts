import type { Disk } from '../../../base/util/interfaces/env.js';
import { bestEffort } from '../data-dir/damage.js';
import { readNote, setNote } from '../data-dir/markers.js';

/**
 * Which snapshots a member may have written between its divergence and the verdict on it. Members pass this index on to each other and keep
 * it in a note, because the diverged member may be gone, and all others may restart, before a new snapshot is complete.
 */
export class SnapshotDoubt {
  /** Snapshots up to this index are in doubt; -1 if none is. It never decreases. */
  upTo: number;
  readonly #disk: Disk;
  readonly #dataDir: string;

  constructor(disk: Disk, dataDir: string) {
    this.#disk = disk;
    this.#dataDir = dataDir;
    this.upTo = Number(readNote(disk, dataDir, 'backup.doubt')) || -1;
  }

  /** Ignores a peer's index beyond this member's log, since it would hide later verdicts. A member that only lags hears it again. */
  heard(index: unknown, lastIndex: number): void {
    if (Number.isSafeInteger(index) && (index as number) <= lastIndex) this.raise(index as number);
  }

  raise(index: number): void {
    if (index <= this.upTo) return;
    this.upTo = index;
    bestEffort(() => setNote(this.#disk, this.#dataDir, 'backup.doubt', String(index)));
  }
}
