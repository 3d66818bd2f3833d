import type { RangeRequest } from '../../../base/wire/index.js';
import {
  decodeKeyValue,
  decodeRequest,
  encodeRangeChunk,
  KV,
  rowFieldBytes,
  SortOrder,
  SortTarget,
  WireError,
} from '../../../base/wire/index.js';
import type { RangeResult } from '../../mvcc/index.js';
import { checkRange, hasFilter } from '../../mvcc/index.js';
import type { CallContext, MemberApi, ServerError } from '../../server/index.js';
import { Phases } from '../../server/index.js';
import type { ResponseEnv, StreamCall, StreamHandlers } from '../call.js';
import type { Status } from '../errors.js';
import { CHECK_STATUS, Code, NO_REQUEST, OK, statusOf, undecodableInStream } from '../errors.js';
import { headerOf } from '../header.js';
import { ChunkedResponse } from './chunked-response.js';

const SORTED: Status = { code: Code.UNIMPLEMENTED, message: 'RangeStream does not support custom sort orders' };
const FILTERED: Status = { code: Code.UNIMPLEMENTED, message: 'RangeStream does not support revision filters' };
/** Maximum number of chunks in a page. The more scattered rows the store reads at once, the less each row costs. */
const PAGE_CHUNKS_MAX = 100;
/** Pages grow beyond one chunk only for small rows: at least this many rows must fit into a chunk. */
const SMALL_ROWS_MIN = 128;

interface Chunk {
  readonly rows: readonly Buffer[];
  /** Bytes of the rows as fields of a response. */
  readonly length: number;
}

/**
 * KV.RangeStream: reads a range as pages at one revision, and sends them in chunks. The last chunk has header, `more` and
 * `count`. A compaction may overtake the call between two pages, as in etcd.
 */
export class RangeStreamCall implements StreamHandlers, CallContext {
  readonly delivery = 'streamed';
  /** Page size in chunks. Undefined for a sorted range, which is read in one go, since pages cannot be sorted one by one. */
  pageSize: number | undefined = 1;
  isOver = false;
  readonly #member: MemberApi;
  readonly #call: StreamCall;
  readonly phases = new Phases();
  readonly #env: ResponseEnv;
  /** Request for the unread part of the range, with the remaining limit. */
  #rest!: RangeRequest;
  /** Revision of the store at the first page. */
  #revision = 0;
  /** Keys sent, and keys counted beyond the limit. */
  #count = 0;
  #more = false;
  /** The rows with which the limit was reached. They are sent in the last chunk, once the keys beyond the limit have been counted. */
  #lastRows: readonly Buffer[] | null = null;
  #isComplete = false;
  /** Cached, because a chunk that is sent again must have the same bytes. */
  #header: ReturnType<typeof headerOf> | null = null;
  /** The large page that is being sent. */
  #page: ChunkedResponse<Chunk> | null = null;
  /** The next page is read when the transport has room. */
  #awaitsDrain = false;

  constructor(member: MemberApi, call: StreamCall, env: ResponseEnv) {
    this.#env = env;
    this.#member = member;
    this.#call = call;
    call.beginChunks();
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

  get identity(): CallContext['identity'] {
    return this.#call.identity;
  }

  get meter(): CallContext['meter'] {
    return this.#call.meter;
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
    this.#call.span?.beginOperation(this, request, this.phases);
    this.#member.range(this.#rest, this, this);
  }

  onHalfClose(): void {
    this.#call.end(NO_REQUEST);
  }

  onDrain(): void {
    if (this.#awaitsDrain) this.#nextPage();
    else this.#page?.onDrain();
  }

  onClose(): void {
    this.isOver = true;
    this.#page?.onClose();
  }

  ok(page: RangeResult): void {
    const { large } = page;
    if (this.isOver) return large?.close();
    // Write the audit line now: only the last chunk has the revision, and the client may leave before that chunk.
    if (this.#revision === 0) this.#call.trace?.served(OK, { revision: page.revision });
    if (large === undefined) {
      this.#advance(page, page.kvs, { isLast: true });
      this.#awaitsDrain = !this.#send(page.kvs) && !this.#isComplete;
      if (!this.#awaitsDrain) this.#nextPage();
      return;
    }
    const { reader } = this.#call;
    this.#page = new ChunkedResponse(this.#env, this.remote, large, chunkOf);
    this.#page.start({
      reader,
      frame: () => {},
      rows: ({ rows }, place) => {
        if (reader?.queue.isTruncated !== true) this.#advance(page, rows, place);
        return this.#send(rows);
      },
      end: () => this.#nextPage(),
      abort: (status) => this.#call.reset(status),
    });
  }

  fail(err: ServerError): void {
    this.#call.end(statusOf(err));
  }

  #nextPage(): void {
    this.#awaitsDrain = false;
    this.#page = null;
    if (this.#isComplete) this.#call.end(OK);
    else this.#member.range(this.#rest, this, this);
  }

  /** Moves the rest of the range past the rows of a chunk. @param place `isLast` says that the chunk ends its page */
  #advance(page: RangeResult, rows: readonly Buffer[], { isLast }: { isLast: boolean }): void {
    const rest = this.#rest;
    this.#revision ||= page.revision;
    if (this.pageSize === undefined) {
      this.#count = page.count;
      this.#more = page.more;
      this.#isComplete = isLast;
      return;
    }
    this.#count += rest.countOnly ? page.count : rows.length;
    const key = page.more || !isLast ? `${decodeKeyValue(rows.at(-1) as Buffer).key}\0` : page.next;
    if (this.#lastRows !== null && page.count > 0) this.#more = true;
    this.#isComplete = key === undefined;
    if (key === undefined) return;
    // Copy the rows: they may share a large buffer, which must not stay in memory while the remaining keys are counted.
    if (rest.limit > 0 && rest.limit === rows.length) this.#lastRows = rows.map((row) => Buffer.from(row));
    this.#rest = {
      ...rest,
      key,
      revision: rest.revision > 0 ? rest.revision : this.#revision,
      limit: rest.limit > 0 ? rest.limit - rows.length : 0,
      countOnly: rest.countOnly || this.#lastRows !== null,
      serializable: true,
    };
    if (isLast && rows.length >= SMALL_ROWS_MIN) this.pageSize = Math.min(10 * this.pageSize, PAGE_CHUNKS_MAX);
  }

  /** @returns whether the transport has room for more */
  #send(rows: readonly Buffer[]): boolean {
    if (this.#isComplete) {
      this.#header ??= headerOf(this.#member, this.#revision);
      return this.#call.send(encodeRangeChunk(this.#header, this.#lastRows ?? rows, this.#more, this.#count));
    }
    return rows.length === 0 || this.#lastRows !== null || this.#call.send(encodeRangeChunk(null, rows, false, 0));
  }
}

function chunkOf(rows: readonly Buffer[]): Chunk {
  return { rows, length: rows.reduce((sum, row) => sum + rowFieldBytes(row.length), 0) };
}

function refusalOf(request: RangeRequest): Status | null {
  const refused = checkRange(request);
  if (refused !== null) return CHECK_STATUS[refused];
  const { sortOrder, sortTarget } = request;
  if (sortOrder === SortOrder.DESCEND || (sortOrder === SortOrder.ASCEND && sortTarget !== SortTarget.KEY))
    return SORTED;
  return hasFilter(request) ? FILTERED : null;
}
