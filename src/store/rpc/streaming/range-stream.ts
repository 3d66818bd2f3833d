import type { TimerHandle, Timers } from '../../../base/util/env.js';
import type { RangeRequest } from '../../../base/wire/index.js';
import {
  decodeKeyValue,
  decodeRequest,
  encodeChunkOfFields,
  encodeRangeChunk,
  encodeRows,
  KV,
  RowTag,
  rowFieldBytes,
  SortOrder,
  SortTarget,
  WireError,
} from '../../../base/wire/index.js';
import type { LargeRows, RangeResult } from '../../mvcc/index.js';
import { checkRange, hasFilter } from '../../mvcc/index.js';
import type { CallContext, MemberApi, ServerError } from '../../server/index.js';
import type { AnswerEnv, PartSink, StreamCall, StreamHandlers } from '../call.js';
import type { Status } from '../errors.js';
import { CHECK_STATUS, Code, NO_REQUEST, OK, statusOf, undecodableInStream } from '../errors.js';
import { headerOf } from '../header.js';
import { LargeAnswer } from './large-answer.js';

const SORTED: Status = { code: Code.UNIMPLEMENTED, message: 'RangeStream does not support custom sort orders' };
const FILTERED: Status = { code: Code.UNIMPLEMENTED, message: 'RangeStream does not support revision filters' };
/** Chunks in a page, at most. The store reads scattered rows the cheaper, the more of them it is asked for. */
const PAGE_CHUNKS_MAX = 100;
/** Rows in a chunk from which they are small enough for that. */
const SMALL_ROWS_MIN = 128;
/** Wait for the client after which the rest of a page is dropped, ms. */
const HOLD_MS = 1000;

/** Page whose rows are read chunk by chunk. */
interface OpenPage {
  readonly result: RangeResult;
  readonly rows: LargeRows;
  bytesLeft: number;
}

/**
 * KV.RangeStream: reads a range as pages at one revision, and sends them in chunks. The last chunk has header, `more` and
 * `count`. Pages grow while the client keeps up. A call that waits for its client soon holds nothing of the store, so a
 * compaction may overtake it, as in etcd.
 */
export class RangeStreamCall implements StreamHandlers, CallContext {
  readonly delivery = 'streamed';
  /** It is undefined for a sorted range, which is read in one go, since pages cannot be sorted one by one. */
  pageSize: number | undefined = 1;
  isOver = false;
  readonly #member: MemberApi;
  readonly #call: StreamCall;
  readonly #timers: Timers;
  readonly #env: AnswerEnv;
  /** Rest of the range, with the rest of the limit. */
  #rest!: RangeRequest;
  /** Answer to a sorted range, once it is being sent. */
  #sorted: LargeAnswer | null = null;
  /** Revision of the store at the first page. */
  #revision = 0;
  /** Keys sent, and keys counted beyond the limit. */
  #count = 0;
  #more = false;
  /** Rows that reached the limit. They leave in the last chunk, when the keys behind them are counted. */
  #lastRows: readonly Buffer[] | null = null;
  #awaitsRoom = false;
  #page: OpenPage | null = null;
  #holdTimer: TimerHandle | null = null;

  constructor(member: MemberApi, call: StreamCall, { timers, answerEnv }: { timers: Timers; answerEnv: AnswerEnv }) {
    this.#env = answerEnv;
    this.#timers = timers;
    this.#member = member;
    this.#call = call;
    call.beginChunks();
  }

  get deadline(): number {
    return this.#call.deadline;
  }

  get isCrowded(): boolean {
    return this.#call.isCrowded;
  }

  get token(): string | undefined {
    return this.#call.token;
  }

  get certificateName(): string | undefined {
    return this.#call.certificateName;
  }

  get remote(): string | undefined {
    return this.#call.remote;
  }

  get work(): CallContext['work'] {
    return this.#call.work;
  }

  onMessage(message: Buffer): void {
    let request: RangeRequest;
    try {
      request = decodeRequest(KV.RangeStream.request, message);
    } catch (err) {
      if (!(err instanceof WireError)) throw err;
      return this.#call.end(undecodableInStream(err.message));
    }
    this.#rest = request;
    if (request.sortTarget !== SortTarget.KEY) this.pageSize = undefined;
    const refused = refusalOf(request);
    if (refused !== null) return this.#call.end(refused);
    this.#member.range(this.#rest, this, this);
  }

  onHalfClose(): void {
    this.#call.end(NO_REQUEST);
  }

  onDrain(): void {
    if (!this.#awaitsRoom) return;
    this.#awaitsRoom = false;
    this.#stopTimer();
    if (this.#sorted !== null) this.#sorted.onDrain();
    else if (this.#page === null) this.#member.range(this.#rest, this, this);
    else this.#read(this.#page);
  }

  onClose(): void {
    this.isOver = true;
    this.#sorted?.onClose();
    this.#closePage();
  }

  ok(page: RangeResult): void {
    const { large } = page;
    if (this.isOver) return large?.close();
    // Only the last chunk has the revision, and a client may leave before it.
    if (this.#revision === 0) this.#call.trace?.served(OK, { revision: page.revision });
    if (this.pageSize === undefined) return this.#sendSorted(page);
    if (large === undefined) return this.#take(page, page.kvs);
    this.#page = { result: page, rows: large, bytesLeft: large.sizes[0] as number };
    this.#read(this.#page);
  }

  #sendSorted({ revision, kvs, more, count, large }: RangeResult): void {
    const call = this.#call;
    const end = (): void => {
      call.send(encodeRangeChunk(headerOf(this.#member, revision), kvs, more, count));
      call.end(OK);
    };
    if (large === undefined) return end();
    const stream = this;
    let takenBytes = 0;
    const sink: PartSink = {
      get sentBytes() {
        return call.sentBytes ?? takenBytes;
      },
      get hasUnsent() {
        return stream.#awaitsRoom;
      },
      frame: () => {},
      rows: (fields) => {
        takenBytes += fields.length;
        this.#awaitsRoom = !call.send(encodeChunkOfFields(fields));
        return !this.#awaitsRoom;
      },
      end: () => {
        this.#sorted?.onClose();
        end();
      },
      abort: (status) => call.reset(status),
    };
    this.#sorted = new LargeAnswer(this.#env, this.remote, large, (rows) => encodeRows(RowTag.KVS, rows));
    this.#sorted.start(sink);
  }

  #read(page: OpenPage): void {
    page.rows.next((err, rows) => {
      for (const row of rows) page.bytesLeft -= rowFieldBytes(row.length);
      if (err !== null || page.bytesLeft === 0) this.#closePage();
      if (err !== null) this.#call.end({ code: Code.INTERNAL, message: err.message });
      else if (!this.isOver) this.#take(page.bytesLeft === 0 ? page.result : { ...page.result, more: true }, rows);
    });
  }

  #closePage(): void {
    this.#stopTimer();
    this.#page?.rows.close();
    this.#page = null;
  }

  #stopTimer(): void {
    if (this.#holdTimer !== null) this.#timers.clear(this.#holdTimer);
    this.#holdTimer = null;
  }

  readonly #dropPage = (): void => {
    this.pageSize = 1;
    this.#closePage();
  };

  fail(err: ServerError): void {
    this.#call.end(statusOf(err));
  }

  #take(page: RangeResult, rows: readonly Buffer[]): void {
    const rest = this.#rest;
    this.#revision ||= page.revision;
    this.#count += rest.countOnly ? page.count : rows.length;
    const key = page.more ? `${decodeKeyValue(rows.at(-1) as Buffer).key}\0` : page.next;
    if (this.#lastRows !== null && page.count > 0) this.#more = true;
    if (key === undefined) {
      this.#call.send(
        encodeRangeChunk(headerOf(this.#member, this.#revision), this.#lastRows ?? rows, this.#more, this.#count),
      );
      return this.#call.end(OK);
    }
    // The rows may share a large buffer, which must not stay while the other keys are counted.
    if (rest.limit > 0 && rest.limit === rows.length) this.#lastRows = rows.map((row) => Buffer.from(row));
    this.#rest = {
      ...rest,
      key,
      revision: rest.revision > 0 ? rest.revision : this.#revision,
      limit: rest.limit > 0 ? rest.limit - rows.length : 0,
      countOnly: rest.countOnly || this.#lastRows !== null,
      serializable: true,
    };
    if (this.#page === null && rows.length >= SMALL_ROWS_MIN)
      this.pageSize = Math.min(10 * this.pageSize!, PAGE_CHUNKS_MAX);
    this.#awaitsRoom = true;
    if (rows.length === 0 || this.#lastRows !== null || this.#call.send(encodeRangeChunk(null, rows, false, 0)))
      this.onDrain();
    else if (this.#page !== null) this.#holdTimer = this.#timers.set(HOLD_MS, this.#dropPage);
  }
}

function refusalOf(request: RangeRequest): Status | null {
  const refused = checkRange(request);
  if (refused !== null) return CHECK_STATUS[refused];
  const { sortOrder, sortTarget } = request;
  if (sortOrder === SortOrder.DESCEND || (sortOrder === SortOrder.ASCEND && sortTarget !== SortTarget.KEY))
    return SORTED;
  return hasFilter(request) ? FILTERED : null;
}
