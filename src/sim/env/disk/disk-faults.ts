/** Random faults, drawn for each operation, in parts per million. With all at zero a disk only loses power. */
export interface SimDiskOptions {
  /** Duration of an fdatasync: [min, max] in virtual µs. */
  readonly syncUs: readonly [number, number];
  /** Delay between the call and the start of any other queued operation: [min, max] in virtual µs. */
  readonly startUs: readonly [number, number];
  /** Probability that a sync takes [min, max] of `stallUs` instead. */
  readonly stallPpm: number;
  readonly stallUs: readonly [number, number];
  /** Probability that a sync fails with EIO. Its writes are dropped, and the pages marked clean. */
  readonly syncErrorPpm: number;
  /** Probability that a synchronous read fails with EIO. */
  readonly readErrorPpm: number;
  /** Size of the disk, above which writes fail with ENOSPC. */
  readonly capacityBytes: number;
}

export const diskDefaults: SimDiskOptions = {
  syncUs: [100, 3_000],
  startUs: [5, 60],
  stallPpm: 0,
  stallUs: [10_000, 30_000_000],
  syncErrorPpm: 0,
  readErrorPpm: 0,
  capacityBytes: 2 ** 40,
};

/**
 * State of the disk after a crash. `process` (kill -9) keeps all that the system was given. The others are power cuts,
 * after which unsynced writes are lost entirely (`none`), kept as a prefix for each file (`prefix`), or kept sector by
 * sector (`sectors`). `mixed` draws one of the three for each file and directory.
 */
export type CrashMode = 'process' | 'none' | 'prefix' | 'sectors' | 'mixed';

/** One-time faults that are injected on purpose. `path` is tested against the file's current path. */
export interface SetFault {
  readonly path: (path: string) => boolean;
  readonly kind:
    | 'sync-error'
    | 'read-error'
    /** The write is acknowledged and cached, but never reaches the disk: after a crash the sector is stale. */
    | 'lost-write'
    /** The write lands `shift` bytes after its place. */
    | 'misdirected-write'
    /** The next sync takes `us` microseconds. */
    | 'stall';
  readonly shift?: number;
  readonly us?: number;
}
