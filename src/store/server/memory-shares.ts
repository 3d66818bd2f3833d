const KiB = 1 << 10;
const MiB = 1 << 20;

/** Memory of a busy member that no setting changes: Node, compiled code, the young generation and the disk's thread. */
const BASE_BYTES = 56 * MiB;

/** Smallest budget in which a member can work. */
export const MEMORY_BUDGET_MIN = 96 * MiB;

/**
 * Divides a member's memory budget among its caches and buffers, in bytes. Each gets a fraction of the room that the
 * base leaves, up to the size that it has without a budget. The fractions add up to more than one, since no load fills
 * all of them at once; maintenance/memory-keeper.ts shrinks the caches when the total comes near the budget.
 * @param budget bytes; 0: none
 * @param backupBytes memory that a backup adds to the base (backup-memory.ts)
 */
export function memoryShares(budget = 0, backupBytes = 0) {
  // The simulator's budgets are far below the base.
  const room = budget > 0 ? Math.max(budget - BASE_BYTES - backupBytes, budget / 4) : Number.POSITIVE_INFINITY;
  const share = (divisor: number, max = Number.POSITIVE_INFINITY): number => Math.min(Math.ceil(room / divisor), max);
  return {
    /** The index of the keys, and the leases. They cannot shrink, so the member warns when they outgrow this. */
    keys: share(2),

    rowCache: share(12, 64 * MiB),
    /** Recent changes, for watchers that are slightly behind. The older ones that watchers are reading take as much again. */
    events: share(48, 16 * MiB),
    /** Lists of the events that late watchers still need. That of one large revision may exceed it. */
    watchPlans: share(12, 256 * MiB),
    /** Applied entries of the log that stay in memory: usually, and while a follower still needs them. The WAL has the others. */
    log: share(48, MiB / 2),
    logForFollowers: share(16, 64 * MiB),

    /** Applied entries that wait for the backup. A few seconds of writes must fit, or it would have gaps. */
    backupTail: Math.max(4 * MiB, share(12, 32 * MiB)),

    /** Writes in progress above which clients are slowed down, and above which they are refused. */
    intake: share(48, 32 * MiB),
    proposals: share(8, 128 * MiB),
    /** Rows that one request may write beyond its own bytes. This much fits beside full shares of keys, reads and garbage. */
    oneWrite: share(4),
    /** The end of a lease, if the keys leave room for it now. It still fits beside the garbage once they fill their share. */
    leaseEnd: share(8 / 3),
    /** Entries that a follower holds in memory before it takes no more from its leader. */
    backlog: share(8, 256 * MiB),
    /** Entries that a leader sends to one follower ahead of its answers, and all that may be queued for a peer. */
    inflight: share(32, 64 * MiB),
    peerQueue: share(8, 128 * MiB),
    /** Chunks of a snapshot that are sent ahead of their acknowledgement. */
    snapshotWindow: share(64, 16 * MiB),

    /** Applied rows that begin a flush, and that pause the applier. */
    flush: share(96, 4 * MiB),
    overlay: share(24, 32 * MiB),
    /** LevelDB has up to two write buffers at once, and the allocator keeps their pages for each thread that filled one. */
    levelWriteBuffer: share(40, 8 * MiB),
    /** Small, since the row cache has the rows that are read often, and the system caches the files. */
    levelCache: share(48, 8 * MiB),
    levelScan: share(128, 4 * MiB),

    /** All reads in progress. A single one may exceed that, up to the size at which it is refused. */
    reads: share(8, 256 * MiB),
    oneRead: Math.max(12 * MiB, share(6)),
    /** Unsent answers and events of one connection, and all that the connections of clients hold together. */
    connection: share(96, 8 * MiB),
    connections: share(4, 512 * MiB),
    /** Bytes that wait in the kernel for all clients together. Beyond this, each connection still gets a few kilobytes. */
    sockets: share(8),
    /** Bytes of a request that a client may send before the member has room for it. */
    streamWindow: Math.max(16 * KiB, share(16 * KiB)),

    /** Dead buffers that may wait for the garbage collector. */
    garbage: share(8, 48 * MiB),
    /** Both halves of V8's young generation. The larger size saves about 5 % of the CPU time under Kubernetes. */
    young: room >= 256 * MiB ? 16 * MiB : 8 * MiB,
    /** Growth of the heap at which V8 begins a full collection by itself. */
    heapGrowth: share(4, 96 * MiB),
  };
}

export type MemoryShares = Readonly<ReturnType<typeof memoryShares>>;
