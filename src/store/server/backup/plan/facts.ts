import type { BackupFile } from '../layout/layout.js';
import type { Coverage } from './coverage.js';

/* The input of decide.ts. All times are monotonic, in ms. */

/**
 * - `intact`: the file was read back, and its checksum matches.
 * - `damaged`: the checksum does not match, or the file cannot be read although this member has read permission.
 * - `unchecked`: the file has the right size, but was not read yet, or the destination has denied the read.
 */
export type Verdict = 'intact' | 'damaged' | 'unchecked';

export interface SnapshotFacts {
  readonly file: BackupFile;
  readonly verdict: Verdict;
  /** Time of the last attempt to read it; -Infinity if there was none. */
  readonly triedAt: number;
}

/** The result of an inspection. */
export interface FolderFacts {
  readonly listedAt: number;
  readonly endedAt: number;
  /** In the order of the log. */
  readonly snapshots: readonly SnapshotFacts[];
}

/** The kinds of background task. Each kind has its own backoff. */
export type TaskKind = 'inspection' | 'snapshot' | 'retention' | 'sweep';

/** The facts of a history that the cluster owns. */
export interface HistoryFacts {
  /** Null until an inspection or the leader has shown where the uploaded log ends. */
  readonly coverage: Coverage | null;
  /** It is null before the first inspection, and whenever the last inspection may be outdated. */
  readonly folder: FolderFacts | null;
  /** Whether this member knows to which keys it must encrypt, or knows that no member encrypts. */
  readonly knowsKeys: boolean;
  /** Whether this member has read the destination's clock, which it needs for the times in file names. */
  readonly knowsClock: boolean;
  /** Last time at which any member read a file of the history; -Infinity if no member ever has. */
  readonly readAt: number;
  /** The time since which all of this member's reads were denied, or null if its last read was not denied. */
  readonly deniedSince: number | null;
  /** Whether the log after the newest snapshot has reached the database's size and `backupLogBytes`, so a new snapshot is due. */
  readonly isLogLong: boolean;
  /** Snapshots up to this index are older than the interval between two snapshots. */
  readonly renewUpTo: number;
  /** Snapshots up to this index are older than the retention time. */
  readonly expiredUpTo: number;
  /** A member that has diverged may have written the snapshots up to this index. */
  readonly doubtedUpTo: number;
  /** Index of the snapshot before which this member has deleted all files; -1 if there is none. */
  readonly prunedTo: number;
  readonly hasOldHeartbeats: boolean;
  readonly hasFailedSnapshot: boolean;
  readonly backoffUntil: Readonly<Record<TaskKind, number>>;
}

/** The oldest write that cannot be restored. */
export interface Waiting {
  /** The index that could be restored when this write was found; -1 for none. */
  readonly after: number;
  readonly since: number;
}

export interface Facts {
  readonly now: number;
  readonly retentionMs: number;
  readonly heartbeatMs: number;
  /**
   * What this member does for the backup.
   * - `standby`: It does nothing, because the leader's uploads work or no entry is waiting.
   * - `uploader`: It uploads the log. It is a follower that sees no progress from the leader, or a leader that is still catching up.
   * - `primary`: It also chooses the history, checks the files, writes snapshots and deletes old files. It is the leader, or a
   *   follower that has been an uploader for a while.
   */
  readonly role: 'standby' | 'uploader' | 'primary';
  /** Whether `keelctl backup now` waits for a snapshot. */
  readonly wantsSnapshot: boolean;
  readonly appliedIndex: number;
  /** Time at which the oldest entry that waits for its upload was applied, or null if no entry waits. */
  readonly oldestUnsentAt: number | null;
  /** The value of `waiting` in the last decision. It is kept because writes that were uploaded and then lost are no longer in the tail. */
  readonly waiting: Waiting | null;
  /** Last time at which this member or the leader could write to the destination and inspect it. */
  readonly verifiedAt: number;
  /** Null while it is not known to which history the cluster may write. */
  readonly history: HistoryFacts | null;
}
