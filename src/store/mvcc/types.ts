import type { ClientReader, SpillFolder } from '../../base/memory/index.js';
import type { CostMeter } from '../../base/store/cost-meter.js';
import type { RangeRequest } from '../../base/wire/range.js';
import type { ResponsePart } from '../../base/wire/txn.js';
import type { WatchId } from '../../base/wire/watch.js';
import type { BackendError } from '../storage/backend/index.js';

/** Reason to refuse a read. It never depends on the progress of one member's own work. */
export type ReadRefusal = 'compacted' | 'future';
/** Reason why an applied write changes nothing. */
export type WriteRefusal = ReadRefusal | 'lease-not-found' | 'key-not-found';

/** Why a large read was given up: its caller has left, the response is too large for a message, or the read does not fit into memory. */
export type ReadAbortReason = 'abandoned' | 'too-large' | 'no-memory';

/** Gets either an error, or a result or the reason why there is none. */
export type ReadCallback<T> = (err: BackendError | null, result: T | ReadRefusal | ReadAbortReason | null) => void;

/** Caller that waits for a read. */
export interface Caller {
  readonly meter?: CostMeter | undefined;
  readonly isOver?: boolean | undefined;
  /** Address of the client. Clients take turns with their large reads. */
  readonly remote?: string | undefined;
  /** Set by a caller that takes a large response as `LargeRows`, and passes each chunk on before it asks for the next. */
  readonly delivery?: 'streamed' | undefined;
  /**
   * Set by a caller that wants only the first page of a range in key order. A page has at most this many slices of the index, and
   * this many chunks of rows. `count` and `more` then refer to these slices, and `next` is the first key after them.
   */
  readonly pageSize?: number | undefined;
}

export type RowsCallback = (err: BackendError | null, rows: readonly Buffer[]) => void;

/** Rows of a large response, which are read as they are asked for. Compactions and snapshots do not change them. */
export interface LargeRows {
  /** Bytes of the rows of each range, as fields of the response. */
  readonly sizes: readonly number[];
  /** Other clients wait for the memory that this response holds. */
  readonly isWanted: boolean;
  /** Whether the response may keep rows on disk that a compaction has deleted. */
  readonly pinsRows: boolean;
  /** Set by a receiver that holds each chunk for a long time. Its chunks then leave memory free for faster clients. */
  isSlow?: boolean;
  /**
   * Reads the next rows, all of one range. They may share a large buffer, so copy a row to keep it. Make one call at a time, and no call
   * after the last row.
   */
  next(cb: RowsCallback): void;
  /** Lets other reads take the memory of the newest chunk, until the next call of `next`. They call `drop` if they do. */
  makeReclaimable?(drop: () => void): void;
  /** Makes `next` return its last chunk again. */
  rewind?(): void;
  /** Makes `next` begin with the first row again. */
  restart?(): void;
  /** Releases the response's memory. The receiver must call it, even after the last row. Idempotent. */
  close(): void;
}

/** Response to a range. Rows are marshalled KeyValues, to be spliced into a response; their bytes must not be changed. */
export interface RangeResult {
  /** The store's current revision, for the header. It may differ from the revision that was read. */
  readonly revision: number;
  readonly kvs: readonly Buffer[];
  readonly more: boolean;
  /** Number of keys in the range at that revision, whatever limit and filters say. */
  readonly count: number;
  /** The first key of the next page, if the range continues. See `Caller.pageSize`. */
  readonly next?: string;
  /** Rows of a large response, in place of `kvs`. See `Caller.delivery`. */
  readonly large?: LargeRows;
}

/** The fields of a response that are filled with rows. */
export type RowHolder =
  | { kvs: readonly Buffer[]; more: boolean; count: number }
  | { prevKv: Buffer | null }
  | { prevKvs: readonly Buffer[] };

/** Ranges whose rows belong in the response to the write of revision `main`. Range `i` sees the write's first `subs[i]` changes. */
export interface UnreadRows {
  readonly main: number;
  readonly ranges: RangeRequest[];
  readonly subs: number[];
  readonly holders: RowHolder[];
}

/** Response that may lack rows. */
export interface WriteResult {
  /** Set by an apply that has left rows for `MvccStore.readResponseRows`. */
  unread?: UnreadRows;
  /** Rows of a large response, in place of those in the result. See `Caller.delivery`. */
  readonly large?: LargeRows;
  /** Parts of the result to which the ranges of `large` belong, in order. */
  readonly streamed?: readonly RowHolder[];
}

export interface PutResult extends WriteResult {
  readonly revision: number;
  /** null: not asked for, or the key is new. */
  readonly prevKv: Buffer | null;
}

export interface DeleteRangeResult extends WriteResult {
  readonly revision: number;
  readonly deleted: number;
  /** Previous rows in key order; empty unless requested. */
  readonly prevKvs: readonly Buffer[];
}

export interface TxnResult extends WriteResult {
  readonly revision: number;
  readonly succeeded: boolean;
  /** Results in the order of the operations of the chosen branch. */
  readonly parts: readonly ResponsePart[];
}

export interface HashKvResult {
  readonly hash: number;
  /** -1: never compacted. */
  readonly compactRevision: number;
  readonly hashRevision: number;
  /** Revision of the store when the hash was requested. */
  readonly revision: number;
}

/** Leases as the store needs them. Attachments are not stored: they follow from the live keys. */
export interface LeaseAttachments {
  exists(id: bigint): boolean;
  /** Attaches a key to an existing lease, in place of the key's previous lease. */
  attach(id: bigint, key: string): void;
  /** Detaches a key, if it has a lease. */
  detach(key: string): void;
  /** Returns the lease of a key, or 0n if it has none. */
  leaseOf(key: string): bigint;
  /** Number of keys that have a lease. */
  readonly attachedCount: number;
}

/** Revisions that a checkpoint covers. */
export interface CheckpointFacts {
  /** Rows above this main revision are not included. */
  readonly revision: number;
  /** Rows below this compact revision were deleted. It is -1 before the first compaction. */
  readonly compacted: number;
}

/** Index checkpoint, to be read once. The caller has checked that it belongs to this store. */
export interface CheckpointSource extends CheckpointFacts {
  /** Calls back in a later turn with the next block, with undefined at the end, or with null if the block is damaged. */
  next(cb: (block: Buffer | null | undefined) => void): void;
  /** Called with the reason if the checkpoint cannot be used. */
  refuse(why: string): void;
}

export interface MvccOptions {
  /** Bytes of rows that the cache keeps in memory. Default 64 MiB. */
  readonly valueCacheBytes?: number;
  /** Revisions whose events stay in memory, for watchers that are slightly behind. Default 4096. */
  readonly eventLogRevisions?: number;
  /** Size limit of the event log in bytes. Default 16 MiB. */
  readonly eventLogBytes?: number;
  /** Memory of all reads outside the log, in bytes. Default 256 MiB. */
  readonly readMemoryBytes?: number;
  /** Memory above which a single read is refused, in bytes. Default: no limit. */
  readonly oneReadBytesMax?: number;
  /** Approximate number of keys that a read looks at in one turn. Default 1000. */
  readonly readSliceKeys?: number;
  /** Bytes of rows that a read fetches and delivers at a time. Default 512 KiB. */
  readonly readChunkBytes?: number;
  /** Memory of the plans of watchers that catch up, in bytes. Default 256 MiB. */
  readonly watchPlanBytes?: number;
  /** Rows read in one slice by a hash or a restart. Default 1000. */
  readonly sliceRows?: number;
  /** Approximate number of keys that a transaction looks at or deletes in one turn. Default 2000. */
  readonly txnSliceKeys?: number;
  /** Keys looked at, or rows deleted, in one step of a compaction. Default 1000. */
  readonly compactionSliceRows?: number;
  /** Says whether many responses wait for slow clients. In that case only tiny responses are returned whole. */
  readonly isOverloaded?: () => boolean;
  /** Calls back when the next step of a compaction may begin. With null, which is the default, steps follow at once. */
  readonly compactionPause?: ((resume: () => void) => void) | null;
  /** Limit of a watch response for a watcher with `fragment`. Default 1.5 MiB + 512 KiB. */
  readonly watchFragmentBytes?: number;
  readonly leases?: LeaseAttachments;
  /** Folder to which the plans of slow clients' reads are spilled when other reads need the memory. Without it, the other reads wait. */
  readonly spill?: Pick<SpillFolder, 'write'> | null;
  /** The index checkpoint to start from. With null, which is the default, every row is read. */
  readonly checkpoint?: CheckpointSource | null;
  /**
   * Called when there is work in slices (a compaction, watchers behind): call `step()` soon, and as long as it returns
   * true.
   * Called at most once between two calls of `step()`, from within any method.
   */
  readonly wake?: () => void;
  /** Called when the backend fails or finds damage during work in slices: the member must stop. */
  readonly onError?: (err: BackendError) => void;
}

/** The options that follow the memory budget. */
export type MemorySizes = Required<
  Pick<MvccOptions, 'valueCacheBytes' | 'eventLogBytes' | 'readMemoryBytes' | 'oneReadBytesMax' | 'watchPlanBytes'>
>;

/** WatchResponse with marshalled events. All watchers share `events`, which must not be changed. */
export interface WatchPart {
  readonly watchId: WatchId;
  /** Revision for the header; 0 if a compaction cancelled the watch, as in etcd. */
  readonly revision: number;
  readonly created: boolean;
  readonly canceled: boolean;
  readonly compactRevision: number;
  readonly cancelReason: string;
  readonly fragment: boolean;
  /** Marshalled events, each with the tag and length of its field. */
  readonly events: readonly Buffer[];
  /** Bytes of all `events`. */
  readonly eventBytes: number;
  /**
   * The events of a large revision, which replace `events`. `fragment` then says whether each chunk may be sent as a separate
   * response.
   */
  readonly large: LargeRows | null;
}

/**
 * Receiver of a watch stream's responses. It must not call back into the stream before `send` has returned. A sink that sets `delivery`
 * accepts `large` parts, and stays full until it has sent the whole part.
 */
export interface WatchSink extends Pick<Caller, 'delivery'> {
  /** Tells whether the client has stopped reading. If it is absent, the client counts as reading. */
  readonly reader?: Pick<ClientReader, 'mustYield'> | null;
  /**
   * Accepts every part, even when full. Returns false when the sink is full. Until `WatchStream.resume`, the sink then gets no events,
   * only responses to create, cancel and progress requests.
   */
  send(part: WatchPart): boolean;
  /** Returns the meter to charge for the next work on behalf of this watcher. */
  meterFor?(id: WatchId): CostMeter | undefined;
}

export interface WatchStreamOptions {
  /** Interval of progress_notify in ms, jitter included. Default 10 minutes; at least 100 ms. */
  readonly progressIntervalMs?: number;
}

/** Is told of each put and deletion during its apply. It must not change the store. */
export interface RowListener {
  /** The sizes are those of the key's row, in bytes, and 0 where the key does not exist. */
  rowChanged(key: string, revision: number, sizeBefore: number, sizeAfter: number): void;
}
