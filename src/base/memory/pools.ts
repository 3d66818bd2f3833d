const MiB = 1 << 20;

/** Smallest budget in which a member can work. */
export const MEMORY_BUDGET_MIN = 96 * MiB;
/** Memory of a busy member that no setting changes: Node, compiled code, the young generation and the disk's thread. */
const RUNTIME_BYTES = 56 * MiB;
/** The AWS SDK with its CAs, one part of an upload, and the responses with which a snapshot is read back. */
const S3_BYTES = 28 * MiB;
/** The library for age, and the chunks that it encrypts. */
const ENCRYPTION_BYTES = 4 * MiB;

export interface BudgetConfig {
  /** Bytes; 0 or absent: no budget. */
  readonly memoryBudget?: number;
  readonly backupUrl?: string;
  readonly backupEncryptTo?: string;
}

/** Returns the memory that a backup takes whatever the budget is. */
export function backupBytesOf({ backupUrl, backupEncryptTo }: BudgetConfig): number {
  return (backupUrl?.startsWith('s3:') ? S3_BYTES : 0) + (backupEncryptTo ? ENCRYPTION_BYTES : 0);
}

/**
 * Divides what the runtime and the backup leave of the budget into five pools, in bytes. Each is capped at the size that it
 * has without a budget. `buffer` and `burst` are overcommitted: they use what the pools leave free.
 */
export function poolsOf(config: BudgetConfig) {
  const budget = config.memoryBudget || Number.POSITIVE_INFINITY;
  // The simulator's budgets are far below the size of the runtime.
  const available = Math.max(budget - RUNTIME_BYTES - backupBytesOf(config), budget / 4);
  const part = (divisor: number, max = Number.POSITIVE_INFINITY) => Math.min(Math.ceil(available / divisor), max);
  return {
    /** The index of the keys, and the leases. They cannot shrink, so the member warns when they outgrow this pool. */
    keys: part(2),
    /** Rows and log entries that are also on the disk. */
    caches: part(8, 128 * MiB),
    /** Writes on their way through raft. */
    requests: part(8, 256 * MiB),
    /** Reads in progress. */
    responses: part(8, 256 * MiB),
    /** Dead buffers that wait for the garbage collector. */
    garbage: part(8, 48 * MiB),

    /** The unit for I/O buffers, such as those of LevelDB and of a connection. */
    buffer: part(48, 16 * MiB),
    /** The most that one write, or all connections together, may hold before the member refuses or resets a call. */
    burst: part(4),
  };
}

export type Pools = Readonly<ReturnType<typeof poolsOf>>;
