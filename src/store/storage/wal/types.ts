import type { Entry, HardState, Metadata, WalSnapshot } from '../../../base/wire/index.js';

/** Position in the raft log. */
export interface WalPoint {
  readonly index: number;
  readonly term: number;
}

/** Identity, term and vote that the mark keeps even if the log is lost (mark.ts). */
export interface WalPromise {
  readonly metadata: Metadata;
  readonly term: number;
  readonly vote: bigint;
}

export interface WalOptions {
  /** Number of entries up to `from` that open() returns too. Default 0. */
  readonly keepEntries?: number;
  /** Approximate limit on the total bytes of the `keepEntries` entries. Default: no limit. */
  readonly keepBytes?: number;
  /** Size in bytes at which a segment ends and the next begins. Default 64,000,000, as in etcd. */
  readonly segmentBytes?: number;
  /** `release` leaves at least this many segments. Default 5. */
  readonly maxWals?: number;
  /** File of the mark (mark.ts). Default: `<dir>.synced`. */
  readonly markFile?: string;
}

/** Truncated tail of the log: writes that were not synced at the crash. */
export interface WalCut {
  readonly file: string;
  /** Offset at which the valid records end. */
  readonly offset: number;
  readonly reason: string;
}

/** Content of a log after `from`. */
export interface WalContent {
  /** Member and cluster that own the log. */
  readonly metadata: Metadata;
  /**
   * Last hard state written, or null. Its `commit` is clamped between from.index and the last index. A change of the commit index alone is
   * not synced, so after a crash the stored value may be below the applied index.
   */
  readonly hardState: HardState | null;
  /** Entries without gaps, the first at `from.index + 1`. Their `wire` and `data` are views of larger buffers. */
  readonly entries: Entry[];
  /**
   * Entries without gaps that end with the one at `from.index`, for members that lag: at most `keepEntries`, fewer if
   * the log begins later or they are large.
   */
  readonly older: Entry[];
  /** All snapshot records that were read, oldest first. */
  readonly snapshots: WalSnapshot[];
}

export interface WalOpened<W> extends WalContent {
  readonly wal: W;
  readonly cut: WalCut | null;
  /**
   * True if a tail was truncated without a readable mark: acknowledged entries, even a vote, may be lost. The member
   * must neither vote nor campaign until a leader has caught it up and it has called `settle()`. Stays true across
   * restarts until then.
   */
  readonly uncertain: boolean;
}
