import type { RangeRequest, RequestOp } from '../../../../../src/base/wire/index.js';
import { decodeKeyValue } from '../../../../../src/base/wire/index.js';
import type { Caller, LargeRows, MvccOptions, RangeResult } from '../../../../../src/store/mvcc/index.js';
import { mainOf } from '../../../../../src/store/mvcc/index.js';
import type { Keyspace } from '../../../../../src/store/mvcc/keyspace.js';
import type { BackendCursor, BackendView } from '../../../../../src/store/storage/backend/index.js';
import { BackendError, Bucket, MemoryBackend } from '../../../../../src/store/storage/backend/index.js';
import { Loop, TestStore } from '../../support/harness.js';
import { opPut, range, txn } from '../../support/requests.js';

type GetMany = BackendView['getMany'];

/** The range of all keys that `keyAt` names. */
export const ALL = { key: 'k', rangeEnd: 'l' };
/** With this value and a revision below 128, the row of such a key takes 100 bytes of a response. */
export const VALUE = 'v'.repeat(84);

export const keyAt = (n: number): string => `k${`${n}`.padStart(3, '0')}`;
export const numbers = (from: number, count: number): number[] => Array.from({ length: count }, (_, i) => from + i);
export const firstKeys = (count: number): string[] => numbers(0, count).map(keyAt);
export const keysOf = (rows: readonly Buffer[]): string[] => rows.map((row) => decodeKeyValue(row).key);
export const valuesOf = (rows: readonly Buffer[]): string[] => rows.map((row) => `${decodeKeyValue(row).value}`);

/** A backend that notes how it is read. A test can make it slow, or let it fail. */
export class ObservedBackend extends MemoryBackend {
  /** Main revisions of the rows of each fetch. */
  fetches: number[][] = [];
  /** First revision of each scan over the rows, and the first one after its end. */
  scans: [number, number][] = [];
  slicesRead = 0;
  blockingReads = 0;
  viewsOpened = 0;
  openViews = 0;
  readonly openCursors = new Set<BackendCursor>();
  #failure: BackendError | null = null;
  #held: (() => void)[] | null = null;

  get rowsFetched(): number {
    return this.fetches.flat().length;
  }

  /** Lets every read fail that is not answered yet. @returns the error */
  fail(): BackendError {
    return (this.#failure = new BackendError('ERR_IO', 'backend: the disk has failed'));
  }

  /** Holds the responses to reads back, until `answerOne` or `release`. */
  hold(): void {
    this.#held = [];
  }

  answerOne(): void {
    this.#held!.shift()!();
  }

  release(): void {
    const held = this.#held!;
    this.#held = null;
    for (const answer of held) answer();
  }

  override get(bucket: Bucket, key: Buffer): Buffer | undefined {
    if (bucket === Bucket.key && this.peek(bucket, key) === undefined) this.blockingReads++;
    return super.get(bucket, key);
  }

  override getMany(...args: Parameters<GetMany>): void {
    this.#fetch(super.getMany.bind(this), ...args);
  }

  override view(): BackendView {
    const view = super.view();
    this.viewsOpened++;
    this.openViews++;
    return {
      getMany: (...args) => this.#fetch(view.getMany, ...args),
      close: () => {
        this.openViews--;
        view.close();
      },
    };
  }

  override scan(bucket: Bucket, gte: Buffer, lt: Buffer): BackendCursor {
    const inner = super.scan(bucket, gte, lt);
    if (bucket !== Bucket.key || gte.length !== 17 || lt.length !== 17) return inner;
    const cursor: BackendCursor = {
      next: (count, cb) => {
        this.slicesRead++;
        inner.next(count, (err, rows) => this.#answer(() => cb(this.#failure ?? err, this.#failure ? [] : rows)));
      },
      close: () => {
        this.openCursors.delete(cursor);
        inner.close();
      },
    };
    this.scans.push([mainOf(gte), mainOf(lt)]);
    this.openCursors.add(cursor);
    return cursor;
  }

  #fetch(getMany: GetMany, ...[bucket, keys, cb]: Parameters<GetMany>): void {
    if (bucket === Bucket.key) this.fetches.push(keys.map(mainOf));
    getMany(bucket, keys, (err, rows) => this.#answer(() => cb(this.#failure ?? err, this.#failure ? [] : rows)));
  }

  #answer(answer: () => void): void {
    if (this.#held === null) answer();
    else this.#held.push(answer);
  }
}

/** Notes what a read tells its caller. */
export class Asked<T extends { readonly large?: LargeRows }> {
  /** The error or the result of each call. */
  readonly told: unknown[] = [];
  readonly cb = (err: Error | null, result: unknown): void => void this.told.push(err ?? result);

  get isAnswered(): boolean {
    return this.told.length > 0;
  }

  get result(): T {
    if (this.told.length !== 1) throw new Error(`the read has called back ${this.told.length} times`);
    return this.told[0] as T;
  }

  get large(): LargeRows {
    return this.result.large!;
  }
}

/** A store on an observed backend. It has no row cache unless the options give it one. */
export class ObservedStore extends TestStore {
  readonly disk: ObservedBackend;

  constructor(options: MvccOptions = {}) {
    const loop = new Loop();
    const disk = new ObservedBackend(loop.defer);
    super({ valueCacheBytes: 0, ...options }, { loop, open: () => disk, crash: () => disk.reopen() });
    this.disk = disk;
    disk.scans = [];
    disk.slicesRead = 0;
  }

  get space(): Keyspace {
    return this.store.watch.space;
  }

  /** Applies the operations as one revision. Its rows stay in memory until `toDisk`. */
  write(...success: RequestOp[]): this {
    this.apply((store) => store.applyTxn(txn({ success })));
    return this;
  }

  /** Puts the first keys in one revision. */
  fill(count: number, value = VALUE): this {
    return this.write(...firstKeys(count).map((key) => opPut(key, value)));
  }

  toDisk(): this {
    this.flush();
    return this;
  }

  /** Begins a compaction, which goes on as the loop runs. */
  compact(revision = this.store.currentRev): { isDone: boolean } {
    const compaction = { isDone: false };
    this.apply((store) => store.applyCompact(revision));
    this.store.onCompacted(() => (compaction.isDone = true));
    return compaction;
  }

  ask(init: Partial<RangeRequest> = {}, caller: Caller = {}): Asked<RangeResult> {
    const asked = new Asked<RangeResult>();
    this.store.rangeLater(range({ ...ALL, ...init }), asked.cb, caller);
    return asked;
  }

  /** Asks for a range, and waits for its whole response. */
  read(init: Partial<RangeRequest> = {}, caller: Caller = {}): RangeResult {
    const asked = this.ask(init, caller);
    this.loop.run();
    return asked.result;
  }

  /** Takes the next chunks of a large response. */
  take(large: LargeRows, count: number): (readonly Buffer[])[] {
    const chunks: (readonly Buffer[])[] = [];
    for (let i = 0; i < count; i++) {
      large.next((err, rows) => {
        if (err !== null) throw err;
        chunks.push(rows);
      });
      this.loop.run();
    }
    return chunks;
  }
}
