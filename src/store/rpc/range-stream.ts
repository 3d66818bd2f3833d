import type { TimerHandle, Timers } from '../../base/util/env.js';
import type { RangeRequest } from '../../base/wire/index.js';
import {
  decodeKeyValue,
  decodeRequest,
  encodeRangeChunk,
  KV,
  rowFieldBytes,
  SortOrder,
  SortTarget,
  stripValue,
  WireError,
} from '../../base/wire/index.js';
import type { LargeRows, RangeResult } from '../mvcc/index.js';
import { assemble, checkRange, fetchLimit, hasFilter } from '../mvcc/index.js';
import type { CallContext, MemberApi, ServerError } from '../server/index.js';
import type { StreamCall, StreamHandlers } from './call.js';
import type { Status } from './errors.js';
import { CHECK_STATUS, Code, NO_REQUEST, OK, statusOf, undecodableInStream } from './errors.js';
import { headerOf } from './header.js';
import type { StreamContext } from './route.js';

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
  pageSize = 1;
  isOver = false;
  readonly #member: MemberApi;
  readonly #call: StreamCall;
  readonly #timers: Timers;
  /** Rest of the range, with the rest of the limit. */
  #rest!: RangeRequest;
  #keysOnly = false;
  /** Request with a sort target and no order. Its range must fit one page, as pages cannot be sorted one by one. */
  #sorted: RangeRequest | null = null;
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

  constructor(member: MemberApi, call: StreamCall, { timers }: StreamContext) {
    this.#timers = timers;
    this.#member = member;
    this.#call = call;
  }

  get deadline(): number {
    return this.#call.deadline;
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

  onMessage(message: Buffer): void {
    let request: RangeRequest;
    try {
      request = decodeRequest(KV.RangeStream.request, message);
    } catch (err) {
      if (!(err instanceof WireError)) throw err;
      return this.#call.end(undecodableInStream(err.message));
    }
    // The store would hold a page of bare keys whole, and streams only rows as they are stored.
    this.#keysOnly = request.keysOnly;
    if (request.sortTarget !== SortTarget.KEY && !request.countOnly) this.#sorted = request;
    const limit = this.#sorted === null ? request.limit : 0;
    this.#rest = { ...request, keysOnly: false, sortTarget: SortTarget.KEY, limit };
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
    if (this.#page === null) this.#member.range(this.#rest, this, this);
    else this.#read(this.#page);
  }

  onClose(): void {
    this.isOver = true;
    this.#closePage();
  }

  ok(page: RangeResult): void {
    const { large } = page;
    if (this.isOver) return large?.close();
    if (this.#sorted !== null && (page.more || page.next !== undefined)) {
      large?.close();
      return this.#call.end(SORTED);
    }
    // Only the last chunk has the revision, and a client may leave before it.
    if (this.#revision === 0) this.#call.trace?.served(OK, { revision: page.revision });
    if (large === undefined) return this.#take(page, page.kvs);
    this.#page = { result: page, rows: large, bytesLeft: large.sizes[0] as number };
    this.#read(this.#page);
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
    this.#call.trace?.read(this.#rest.countOnly ? page.count : rows.length);
    if (this.#sorted !== null) {
      const fetched = rows.slice(0, fetchLimit(this.#sorted));
      const { kvs, more } = assemble(this.#sorted, fetched, page.count, page.revision);
      this.#call.send(encodeRangeChunk(headerOf(this.#member, page.revision), kvs, more, page.count));
      return this.#call.end(OK);
    }
    const rest = this.#rest;
    this.#revision ||= page.revision;
    this.#count += rest.countOnly ? page.count : rows.length;
    const kvs = this.#keysOnly ? rows.map((row) => stripValue(row)) : rows;
    const key = page.more ? `${decodeKeyValue(rows.at(-1) as Buffer).key}\0` : page.next;
    if (this.#lastRows !== null && page.count > 0) this.#more = true;
    if (key === undefined) {
      this.#call.send(
        encodeRangeChunk(headerOf(this.#member, this.#revision), this.#lastRows ?? kvs, this.#more, this.#count),
      );
      return this.#call.end(OK);
    }
    // The rows may share a large buffer, which must not stay while the other keys are counted.
    if (rest.limit > 0 && rest.limit === rows.length) this.#lastRows = kvs.map((row) => Buffer.from(row));
    this.#rest = {
      ...rest,
      key,
      revision: rest.revision > 0 ? rest.revision : this.#revision,
      limit: rest.limit > 0 ? rest.limit - rows.length : 0,
      countOnly: rest.countOnly || this.#lastRows !== null,
      serializable: true,
    };
    if (this.#page === null && rows.length >= SMALL_ROWS_MIN)
      this.pageSize = Math.min(10 * this.pageSize, PAGE_CHUNKS_MAX);
    this.#awaitsRoom = true;
    if (kvs.length === 0 || this.#lastRows !== null || this.#call.send(encodeRangeChunk(null, kvs, false, 0)))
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
