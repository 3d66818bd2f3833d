import type { CostMeter } from '../../base/store/cost-meter.js';
import type { Ranking } from '../../base/store/usage.js';
import { assert } from '../../base/util/assert.js';
import { TextMap } from '../../base/util/collections/text-map.js';
import type { DeleteRangeRequest } from '../../base/wire/delete-range.js';
import type { KeyValue } from '../../base/wire/key-value.js';
import { decodeKeyValue } from '../../base/wire/key-value.js';
import type { PutRequest } from '../../base/wire/put.js';
import type { RangeRequest } from '../../base/wire/range.js';
import type { RequestOp, TxnRequest } from '../../base/wire/txn.js';
import { rangePart } from '../../base/wire/txn.js';
import type { Backend, BackendError } from '../storage/backend/index.js';
import { rowBytes } from '../storage/backend/index.js';
import {
  choosePath,
  chooseSimplePath,
  execute,
  executePut,
  executeSimple,
  refusePath,
  refusePut,
} from './apply-txn.js';
import { refuseRead } from './check-range.js';
import { Compactor } from './compactor.js';
import type { UsageQuestion } from './count-usage.js';
import { countUsage } from './count-usage.js';
import { deleteKeys, deleteRange } from './deletion.js';
import { HASH_OF_NOTHING, HashKvJob, hashRevision } from './hash-kv.js';
import type { HistorySizes } from './history-sizes.js';
import { measureHistory } from './history-sizes.js';
import { CheckpointWalk } from './keys/checkpoint.js';
import type { KeyEntry } from './keys/key-entry.js';
import type { KeyIndex } from './keys/key-index.js';
import type { Keyspace } from './keyspace.js';
import { rangeEndOf } from './keyspace.js';
import type { Loaded } from './load.js';
import { loadKeyspace, Preload } from './load.js';
import type { StoreTraffic } from './op-counts.js';
import { OpCounts } from './op-counts.js';
import { readRange } from './read/blocking.js';
import type { Reading } from './read/reading.js';
import { ReadScheduler } from './read/scheduler.js';
import { readKey } from './read/single-key.js';
import { fillIn, ResponseRows } from './response-rows.js';
import { REVISION_BYTES } from './revision.js';
import type { Skips } from './skips.js';
import type { Slices, Turn } from './slices.js';
import type {
  Caller,
  DeleteRangeResult,
  HashKvResult,
  LeaseAttachments,
  MemorySizes,
  MvccOptions,
  PutResult,
  RangeResult,
  ReadCallback,
  ReadRefusal,
  RowHolder,
  RowListener,
  TxnResult,
  WriteRefusal,
  WriteResult,
} from './types.js';
import { WatchHub } from './watch/watch-hub.js';
import { WriteTxn } from './write-txn.js';

type Applied = DeleteRangeResult | TxnResult | WriteRefusal;
type Attachments = TextMap<bigint>;
type HashCallback = (err: BackendError | null, result: HashKvResult | ReadRefusal | null) => void;

/** During a restart, reading this many bytes takes as long as reading one more row. */
const BYTES_AS_A_ROW = 4096;
const LISTENING: Caller = {};
const NONE: readonly never[] = [];

/**
 * The replicated, revisioned key-value store of a member. A method returns an object as its result, or a string that says why the request
 * is rejected. The `apply...` methods take committed entries in order. Their results depend only on the earlier entries, and never on a
 * clock, a random number or this member's own progress. Reads may come at any time in between.
 */
export class MvccStore {
  readonly watch: WatchHub;
  /** Called at close, to stop work of the owner that uses the store. */
  onClose: (() => void) | null = null;
  /** The meter that counts the work of the current apply. The owner sets it for an entry whose client waits at this member. */
  applyMeter: CostMeter | undefined;
  /** Number of snapshots that have replaced the content. A `RowListener` is not told of their rows. */
  restores = 0;
  readonly #options: ResolvedOptions;
  readonly #leases: LeaseAttachments | null;
  readonly #txn: WriteTxn;
  readonly #counts = new OpCounts();
  #space: Keyspace;
  #compactor: Compactor;
  #attachments: Attachments;
  readonly #hashes = new Set<HashKvJob>();
  /** The pending call of `measureHistory`. Its walk begins again after a compaction or a snapshot. */
  #measuring: { walk: Slices<HistorySizes> | null; readonly cb: (sizes: HistorySizes) => void } | null = null;
  /** Number of running checkpoint walks: 0 or 1. */
  #walks = 0;
  #newRows: number;
  /** Rows written since the last walk began. */
  #rowsSinceWalk = 0;
  /** Bytes of puts that are already counted in #newRows and #rowsSinceWalk. */
  #countedBytes = 0;
  /** The rest of a transaction that takes several turns, and the keys that it may still visit in this turn. */
  #openSlices: Slices<Applied> | null = null;
  readonly #turn: Turn = { keys: 0 };
  /** Called when the open transaction is complete, before any read. */
  #onTxnDone: (() => void) | null = null;
  readonly #reads: ReadScheduler;
  readonly #responseRows: ResponseRows;
  #woken = false;
  /** Whether the compaction is pausing between two steps. */
  #resting = false;
  #stepping = false;
  #closed = false;
  /** Reads that wait for new content or for the open transaction. It is null while the store is readable. */
  #waitingReads: (() => void)[] | null = null;

  /** Called by openMvcc only. */
  constructor(loaded: Loaded, options: ResolvedOptions, leases: LeaseAttachments | null) {
    this.#options = options;
    this.#leases = leases;
    this.#space = loaded.space;
    this.#attachments = loaded.attachments;
    this.#newRows = loaded.rows;
    this.#compactor = this.#newCompactor();
    this.#reads = new ReadScheduler(options, () => this.#wake(), options.isOverloaded);
    this.#responseRows = new ResponseRows(this.#reads);
    this.watch = new WatchHub(this.#space, { ...options, wake: () => this.#wake() });
    this.#txn = new WriteTxn(leases, this.watch.recorded);
    if (this.#compactor.pending) this.#wake();
  }

  /** Revision of the last transaction that changed something; 1 in a fresh store. */
  get currentRev(): number {
    return this.#space.currentRev;
  }

  /** Reads below this revision are refused. It is -1 before the first compaction. */
  get compactRev(): number {
    return this.#space.compactRev;
  }

  get skips(): Skips {
    return this.#space.skips;
  }

  /** Keys that exist now, for metrics. The key of a jump does not count. */
  get keyCount(): number {
    const { index } = this.#space;
    return index.countLive() - (index.get('')?.isLive ? 1 : 0);
  }

  /** Bytes of a key's current row; 0 if the key does not exist. */
  rowBytes(key: string): number {
    return this.#space.index.rowBytes(key);
  }

  /** Counts the keys of a request's range, and their bytes, without a look at each key. */
  measureKeys(key: string, rangeEnd: string): { count: number; bytes: number; rowBytes: number } {
    return this.#space.index.measure(key, rangeEndOf(rangeEnd) ?? `${key}\0`);
  }

  /** The current keys and their sizes. A snapshot replaces the object, so keep it for one turn at most. */
  get index(): Pick<KeyIndex, 'get' | 'keyFrom'> {
    return this.#space.index;
  }

  /** Counts keys and their history by prefix, in the caller's slices. @returns the revision that was counted */
  countUsage(question: UsageQuestion, ranking: Ranking): Slices<number> {
    return countUsage(() => this.#space, question, ranking);
  }

  set rowListener(listener: RowListener | null) {
    this.#txn.listener = listener;
  }

  /** Whether a key of [key, end) has changed in a revision or later. After a compaction of that revision, the index cannot rule it out. */
  mayHaveChanged(key: string, end: string, revision: number): boolean {
    return this.compactRev >= revision || this.#space.index.hasChanged(key, end, revision);
  }

  /** Lists about `max` of the keys that exist in [key, end), from the index alone. */
  firstKeys(key: string, end: string, max: number): readonly KeyEntry[] {
    return this.#space.index.entries(key, end, max);
  }

  /** Reads a key that `firstKeys` has listed in this turn. It blocks if the row is not in memory. */
  readNow({ main, sub }: KeyEntry): KeyValue {
    return decodeKeyValue(this.#space.row(main, sub));
  }

  /** Memory of the index of the keys. */
  get indexBytes(): number {
    return this.#space.index.countBytes();
  }

  /** Adapts to a new memory budget. @param scale the fraction of their sizes that the row cache and the event log may use */
  resize(sizes: MemorySizes, scale: number): void {
    Object.assign(this.#options, sizes);
    this.#space.cache.resize(sizes.valueCacheBytes * scale);
    this.watch.resize(sizes, scale);
  }

  /** Rows that compactions deleted since the start, for metrics. */
  get compactedRows(): number {
    return this.#compactor.removed;
  }

  /** Traffic since the start, for metrics. */
  get traffic(): StoreTraffic {
    return this.#counts;
  }

  /** Bytes that puts have added to the database since the start. */
  get writtenBytes(): number {
    return this.#txn.putBytes + this.#counts.puts * rowBytes(REVISION_BYTES, 0);
  }

  /**
   * Returns the lease of each attached live key, as `openMvcc` or `restore` has read it. The lessor takes this map once, before
   * anything is applied, and keeps it up to date from then on.
   */
  attachments(): Attachments {
    const attachments = this.#attachments;
    this.#attachments = new TextMap();
    this.#space.leases = this.#leases;
    return attachments;
  }

  // --- reads ---

  /** Reads at once, and blocks for rows that are not in memory. It is for checks; a member uses `rangeLater`. */
  range(req: RangeRequest): RangeResult | ReadRefusal {
    this.#counts.ranges++;
    return readRange(this.#space, req);
  }

  /**
   * Reads a range without blocking. May call back before it returns.
   * @param caller its `isOver` is checked between slices, and ends the read with 'abandoned'
   */
  rangeLater(req: RangeRequest, cb: ReadCallback<RangeResult>, caller: Caller = LISTENING): void {
    if (this.#waitingReads !== null) {
      this.#waitingReads.push(() => this.rangeLater(req, cb, caller));
      return;
    }
    this.#counts.ranges++;
    const space = this.#space;
    // In a plain Range request a negative revision means the current revision. Only a transaction refuses it.
    const range = req.revision < 0 ? { ...req, revision: 0 } : req;
    const atOnce = refuseRead(range.revision, space) ?? readKey(space, range, space.currentRev, this.#reads, caller);
    if (atOnce !== null) return cb(null, atOnce);
    this.#reads.read(space, { compare: NONE, success: [range], failure: NONE, within: null }, caller, (err, result) => {
      if (result === 'replaced') return this.rangeLater(req, cb, caller);
      if (result === null || typeof result === 'string') return cb(err, result);
      const { ranges, large } = result;
      cb(null, large === undefined ? ranges[0]! : { ...ranges[0]!, large });
    });
  }

  /** Runs a transaction for which isTxnReadonly holds, outside the log and without blocking. See `rangeLater`. */
  txnLater(req: TxnRequest, cb: ReadCallback<TxnResult>, caller: Caller = LISTENING): void {
    const again = (): void => this.txnLater(req, cb, caller);
    if (this.#waitingReads !== null) {
      this.#waitingReads.push(again);
      return;
    }
    const reading: Reading = {
      compare: req.compare,
      success: rangesOf(req.success),
      failure: rangesOf(req.failure),
      within: null,
    };
    this.#reads.read(this.#space, reading, caller, (err, result) => {
      if (result === 'replaced') return again();
      if (result === null || typeof result === 'string') return cb(err, result);
      const { revision, succeeded, ranges, large } = result;
      const parts = ranges.map(({ kvs, more, count }) => rangePart(revision, kvs, more, count));
      this.#counts.txn(req, { succeeded, parts });
      cb(
        null,
        large === undefined
          ? { revision, succeeded, parts }
          : { revision, succeeded, parts, large, streamed: parts as RowHolder[] },
      );
    });
  }

  /**
   * Reads the rows that an apply has left `unread`. Call it before the next apply. May call back before it returns.
   * The result is 'compacted' if the read had to wait for memory or for a snapshot, and a compaction came meanwhile.
   */
  readResponseRows<T extends WriteResult>(applied: T, cb: ReadCallback<T>, caller: Caller = LISTENING): void {
    const { unread } = applied;
    if (unread === undefined) return cb(null, applied);
    const reading: Reading = { compare: NONE, success: unread.ranges, failure: NONE, within: unread };
    this.#reads.read(this.#space, reading, caller, (err, result) => {
      if (result === 'replaced') return this.whenReadable(() => this.readResponseRows(applied, cb, caller));
      if (result === null || typeof result === 'string') return cb(err, result);
      const { ranges, large } = result;
      for (const [i, holder] of unread.holders.entries()) fillIn(holder, ranges[i]!);
      delete applied.unread;
      cb(null, large === undefined ? applied : { ...applied, large, streamed: unread.holders });
    });
  }

  /** Rows that a restart would have to read now in addition to the last checkpoint. A large row counts as several. */
  get newRows(): number {
    return this.#newRows;
  }

  get closed(): boolean {
    return this.#closed;
  }

  /**
   * Starts to write a checkpoint of the current index. Compaction pauses until the walk is closed.
   * @returns null if a compaction is running or the content is being replaced
   */
  checkpoint(): CheckpointWalk | null {
    const space = this.#space;
    const isBusy = this.#waitingReads !== null || this.#walks > 0 || this.#compactor.pending;
    if (this.#closed || isBusy) return null;
    // A checkpoint stores the lease of each key, which the lessor does not know until it has taken the attachments.
    if (space.leases !== this.#leases) return null;
    this.#walks++;
    this.#rowsSinceWalk = 0;
    // Keep the tombstones above this revision from now on: a restart may find the new checkpoint before `checkpointed` is called.
    space.checkpointRev = Math.min(space.checkpointRev, space.currentRev);
    return new CheckpointWalk(space, this.#leases, () => {
      this.#walks--;
      this.#wakeCompactor();
    });
  }

  /** Called when the checkpoint of the last walk is durable, with its revision. */
  checkpointed(revision: number): void {
    this.#newRows = this.#rowsSinceWalk;
    this.#space.checkpointRev = revision;
    this.#compactor.checkpointed();
    this.#wakeCompactor();
  }

  get isReadable(): boolean {
    return this.#waitingReads === null;
  }

  /** Calls back once the store is readable, which may be at once. */
  whenReadable(cb: () => void): void {
    if (this.#waitingReads === null) cb();
    else this.#waitingReads.push(cb);
  }

  // --- apply ---

  /** @param needsResponse whether a client of this member waits for the result. If not, the result has no rows */
  applyPut(req: PutRequest, needsResponse = true): PutResult | WriteRefusal {
    const space = this.#space;
    const refusal = refusePut(space, this.#leases, req);
    if (refusal !== null) return refusal;
    this.#counts.put(req);
    return this.#commit(executePut(this.#openTxn({ needsResponse }), req, { revision: 0, prevKv: null }));
  }

  /** @returns null if the deletion needs more turns. Then reads wait, and nothing else may be applied until `continueTxn` returns the result */
  beginDeleteRange(req: DeleteRangeRequest, needsResponse = true): DeleteRangeResult | null {
    this.#counts.deleteRange(req);
    return this.#run(
      deleteRange(this.#openTxn({ needsResponse }), req, this.#turn, { revision: 0, deleted: 0, prevKvs: NONE }),
    );
  }

  /**
   * Deletes the keys of a lease in one revision.
   * @param keys must not be used by the caller afterwards
   * @param onDone removes the lease, before any read could see it without its keys
   * @returns as `beginDeleteRange`
   */
  beginDeleteKeys(keys: string[], onDone: () => void): DeleteRangeResult | null {
    this.#onTxnDone = onDone;
    this.#counts.deleteKeys(keys.length);
    return this.#run(deleteKeys(this.#openTxn({ needsResponse: false }), keys, this.#turn));
  }

  /** Applies a transaction completely or not at all. @returns as `beginDeleteRange` */
  beginTxn(req: TxnRequest, needsResponse = true): TxnResult | WriteRefusal | null {
    const path = chooseSimplePath(this.#space, req);
    if (path === null) return this.#run(this.#inSlices(this.#openTxn({ needsResponse }), req));
    const refusal = refusePath(this.#space, this.#leases, path);
    return refusal ?? this.#counted(req, this.#commit(executeSimple(this.#openTxn({ needsResponse }), path)));
  }

  /** Returns why `beginTxn` would refuse a transaction now. Null also if that cannot be told in this turn. */
  refusalOf(req: TxnRequest): WriteRefusal | null {
    if (this.#closed || this.#waitingReads !== null) return null;
    const path = choosePath(this.#space, req, { keys: this.#options.txnSliceKeys }).next();
    return path.done === true ? refusePath(this.#space, this.#leases, path.value) : null;
  }

  *#inSlices(txn: WriteTxn, req: TxnRequest): Slices<TxnResult | WriteRefusal> {
    const path = yield* choosePath(this.#space, req, this.#turn);
    return refusePath(this.#space, this.#leases, path) ?? this.#counted(req, yield* execute(txn, path, this.#turn));
  }

  #counted(req: TxnRequest, result: TxnResult): TxnResult {
    this.#counts.txn(req, result);
    return result;
  }

  #openTxn({ needsResponse }: { needsResponse: boolean }): WriteTxn {
    this.watch.recorded.begin(this.watch.isWatched);
    this.#txn.begin(this.#space, needsResponse ? this.#responseRows : null);
    return this.#txn;
  }

  #run<T extends Applied>(task: Slices<T>): T | null {
    this.#openSlices = task;
    return this.continueTxn();
  }

  /** Continues the open transaction for one slice. @returns the transaction's result, or null if it is not done yet */
  continueTxn<T extends Applied>(): T | null {
    this.#turn.keys = this.#options.txnSliceKeys;
    const { done, value } = (this.#openSlices as Slices<Applied>).next();
    this.applyMeter?.add('key-applied', this.#options.txnSliceKeys - this.#turn.keys);
    if (done !== true) {
      this.#waitingReads ??= [];
      return null;
    }
    this.#openSlices = null;
    this.#commit(value);
    const onDone = this.#onTxnDone;
    this.#onTxnDone = null;
    onDone?.();
    const waiting = this.#waitingReads;
    this.#waitingReads = null;
    if (waiting !== null) {
      for (const read of waiting) read();
      this.#wake();
    }
    return value as T;
  }

  /** Like `beginDeleteRange`, all at once. */
  applyDeleteRange(req: DeleteRangeRequest): DeleteRangeResult {
    return this.beginDeleteRange(req) ?? this.#finish();
  }

  /** Like `beginDeleteKeys`, all at once. */
  applyDeleteKeys(keys: string[], onDone: () => void): DeleteRangeResult {
    return this.beginDeleteKeys(keys, onDone) ?? this.#finish();
  }

  /** Like `beginTxn`, all at once. */
  applyTxn(req: TxnRequest): TxnResult | WriteRefusal {
    return this.beginTxn(req) ?? this.#finish();
  }

  #finish<T extends Applied>(): T {
    for (;;) {
      const result = this.continueTxn<T>();
      if (result !== null) return result;
    }
  }

  /** Sets the compact revision. Reads below it are refused from now on; later steps delete the rows. */
  applyCompact(revision: number): { readonly revision: number } | ReadRefusal {
    const space = this.#space;
    if (revision <= space.compactRev) return 'compacted';
    if (revision > space.currentRev) return 'future';
    this.#compactor.schedule(revision);
    this.#wake();
    return { revision: space.currentRev };
  }

  // --- work in slices ---

  /** Does one bounded slice of pending work. @returns whether to call again at once */
  step(): boolean {
    this.#woken = false;
    if (this.#closed || this.#waitingReads !== null) return false;
    this.#stepping = true;
    let more = this.watch.step();
    more = this.#reads.step() || more;
    if (this.#measuring !== null && this.#compactor.pending) this.#measuring.walk = null;
    if (this.#mayCompact && !this.#resting && this.#compactor.step(this.#detachBelow)) {
      if (this.#options.compactionPause === null) more = true;
      else this.#rest(this.#options.compactionPause);
    }
    more = this.#stepMeasuring() || more;
    this.#stepping = false;
    // If something has asked for a wake-up during this step, return true so that the owner calls again.
    this.#woken ||= more;
    return this.#woken;
  }

  /** Measures what compactions would free, as soon as no compaction is running. Only one call may be pending. */
  measureHistory(cb: (sizes: HistorySizes) => void): void {
    assert(this.#measuring === null, 'mvcc: the history is already being measured');
    this.#measuring = { walk: null, cb };
    this.#wake();
  }

  #stepMeasuring(): boolean {
    const measuring = this.#measuring;
    if (measuring === null || this.#compactor.pending) return false;
    measuring.walk ??= measureHistory(this.#space);
    const { done, value } = measuring.walk.next();
    if (done !== true) return true;
    this.#measuring = null;
    measuring.cb(value);
    return false;
  }

  /** Ends waiting reads whose callers have left, and drops cached rows that nobody reads. @param now ms on the monotonic clock */
  tick(now: number): void {
    this.#reads.tick();
    this.#space.cache.age(now);
  }

  /** A compaction begins once the readers below its revision have copied their part of the index. The copying never waits for a client. */
  readonly #detachBelow = (revision: number): boolean => {
    for (const hash of this.#hashes) {
      if (hash.detachBelow(revision)) continue;
      this.#wake();
      return false;
    }
    // No wake-up is needed here: if the watchers or the reads are not ready, they ask for another step themselves.
    return this.watch.prepareCompaction(revision, this.#txn.putBytes) && this.#reads.detachBelow(this.#space, revision);
  };

  #rest(pause: (resume: () => void) => void): void {
    this.#resting = true;
    pause(() => {
      this.#resting = false;
      this.#wakeCompactor();
    });
  }

  /** Compaction pauses while a checkpoint is written, because the checkpoint needs the whole index as it was when the walk began. */
  get #mayCompact(): boolean {
    return this.#walks === 0;
  }

  #wakeCompactor(): void {
    if (this.#mayCompact && this.#compactor.pending) this.#wake();
  }

  /** Calls back once all rows below the current compact revision are deleted (physical=true). */
  onCompacted(cb: () => void): void {
    this.#compactor.whenFinished(cb);
  }

  /** Hashes the store. @param revision 0: the current one */
  hashKv(revision: number, cb: HashCallback): void {
    this.whenReadable(() => this.#hashKv(revision, cb));
  }

  #hashKv(revision: number, cb: HashCallback): void {
    const space = this.#space;
    const resolved = hashRevision(space, revision);
    if (typeof resolved === 'string') {
      cb(null, resolved);
      return;
    }
    if (resolved < 0) {
      const { compactRev, currentRev } = space;
      cb(null, { hash: HASH_OF_NOTHING, compactRevision: compactRev, hashRevision: resolved, revision: currentRev });
      return;
    }
    const job = new HashKvJob(space, resolved, this.#options.sliceRows, (err, result) => {
      this.#hashes.delete(job);
      const isReplacedBySnapshot = space !== this.#space || this.#waitingReads !== null;
      if (isReplacedBySnapshot && !this.#closed) this.hashKv(revision, cb);
      else cb(err, result);
    });
    this.#hashes.add(job);
  }

  /**
   * Stops all access to the backend, before a snapshot replaces its rows in place. Reads wait for `restore`; writes
   * must not come.
   */
  suspend(): void {
    assert(this.#openSlices === null, 'mvcc: the content is replaced within a transaction');
    if (this.#waitingReads !== null) return;
    this.#waitingReads = [];
    this.#space.retired = true;
    this.watch.suspend();
    this.#reads.retire(this.#space);
    this.#hashes.clear();
    if (this.#measuring !== null) this.#measuring.walk = null;
  }

  /** Begins the index of a snapshot that will be installed in this store's backend. */
  preload(): Preload {
    return new Preload(this.#space.backend, this.#options.valueCacheBytes);
  }

  /**
   * Loads the content of a backend in which a snapshot was installed. The store switches to it within one turn, in
   * which `cb` is called too. Watchers continue after the last revision that they have seen.
   */
  restore(backend: Backend, cb: (err: BackendError | null) => void, preload?: Preload): void {
    this.suspend();
    loadKeyspace(backend, { ...this.#options, checkpoint: null, preload }, (err, loaded) => {
      if (loaded === null) {
        cb(err);
        return;
      }
      const before = this.#compactor;
      this.restores++;
      this.#space = loaded.space;
      this.#attachments = loaded.attachments;
      this.#newRows = loaded.rows;
      this.#compactor = this.#newCompactor();
      before.moveTo(this.#compactor);
      const waiting = this.#waitingReads ?? [];
      this.#waitingReads = null;
      cb(null);
      this.watch.restored(loaded.space);
      for (const read of waiting) read();
      this.#wake();
    });
  }

  /** Ends all work in slices. The owner closes open streams. */
  close(): void {
    this.#closed = true;
    this.watch.close();
    this.#reads.close();
    this.onClose?.();
  }

  #commit<T extends Applied | PutResult>(result: T): T {
    const unread = this.#responseRows.take();
    if (unread !== null) (result as WriteResult).unread = unread;
    const count = this.#txn.commit();
    this.applyMeter?.add('key-changed', count);
    const rows = count + (this.#txn.putBytes - this.#countedBytes) / BYTES_AS_A_ROW;
    this.#countedBytes = this.#txn.putBytes;
    this.#newRows += rows;
    this.#rowsSinceWalk += rows;
    if (count > 0) this.watch.notify();
    return result;
  }

  #wake(): void {
    if (this.#woken || this.#closed) return;
    this.#woken = true;
    if (!this.#stepping) this.#options.wake();
  }

  #newCompactor(): Compactor {
    return new Compactor(this.#space, this.#options.compactionSliceRows);
  }
}

/** Reads the rows and builds the index. The first steps then continue an interrupted compaction. */
export function openMvcc(
  backend: Backend,
  options: MvccOptions,
  cb: (err: BackendError | null, store: MvccStore | null) => void,
): void {
  const resolved = resolve(options);
  loadKeyspace(backend, resolved, (err, loaded) => {
    if (loaded === null) cb(err, null);
    else cb(null, new MvccStore(loaded, resolved, options.leases ?? null));
  });
}

function rangesOf(ops: readonly RequestOp[]): RangeRequest[] {
  return ops.map((op) => op.request as RangeRequest);
}

type ResolvedOptions = Required<Omit<MvccOptions, 'leases'>>;

function resolve(options: MvccOptions): ResolvedOptions {
  const resolved: ResolvedOptions = {
    valueCacheBytes: options.valueCacheBytes ?? 64 << 20,
    eventLogRevisions: options.eventLogRevisions ?? 4096,
    eventLogBytes: options.eventLogBytes ?? 16 << 20,
    readMemoryBytes: options.readMemoryBytes ?? 256 << 20,
    oneReadBytesMax: options.oneReadBytesMax ?? Number.POSITIVE_INFINITY,
    readSliceKeys: options.readSliceKeys ?? 1000,
    readChunkBytes: options.readChunkBytes ?? 512 << 10,
    watchPlanBytes: options.watchPlanBytes ?? 256 << 20,
    sliceRows: options.sliceRows ?? 1000,
    txnSliceKeys: options.txnSliceKeys ?? 2000,
    compactionSliceRows: options.compactionSliceRows ?? 1000,
    isOverloaded: options.isOverloaded ?? (() => false),
    compactionPause: options.compactionPause ?? null,
    watchFragmentBytes: options.watchFragmentBytes ?? (1536 + 512) * 1024,
    wake: options.wake ?? (() => {}),
    onError:
      options.onError ??
      ((err) => {
        throw err;
      }),
    spill: options.spill ?? null,
    checkpoint: options.checkpoint ?? null,
  };
  assert(resolved.sliceRows > 0 && resolved.compactionSliceRows > 0, 'mvcc: slices hold at least one row');
  assert(resolved.readSliceKeys > 0 && resolved.readChunkBytes > 0, 'mvcc: chunks hold at least one row');
  assert(resolved.eventLogRevisions >= 0 && resolved.valueCacheBytes >= 0, 'mvcc: a size is negative');
  return resolved;
}
