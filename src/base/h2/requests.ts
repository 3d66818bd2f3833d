import type { CallTable } from '../util/collections/call-table.js';
import type { Budget } from './budget.js';
import type { Reason } from './cut-off.js';
import type { ErrorCode } from './error-code.js';
import { ErrorCode as Code } from './error-code.js';
import { binaryFault, isBinary } from './grpc/binary-metadata.js';
import { RefusedCall } from './grpc/grpc-stream.js';
import { MessageStream } from './grpc/message-stream.js';
import { notGrpc, notPost, Texts, unknownEncoding } from './grpc/texts.js';
import type { UnaryStreamOwner } from './grpc/unary-stream.js';
import { UnaryStream } from './grpc/unary-stream.js';
import type { GrpcHandler, Handlers, Status } from './handlers.js';
import { HeadCache } from './head-cache.js';
import { HpackDecoder } from './hpack/decoder.js';
import type { Field } from './hpack/field.js';
import { HttpExchange } from './http-exchange.js';
import { CONTROL_FRAMES_PER_CALL, STREAMS_MAX } from './limits.js';
import { areTrailers, RequestHead, readRequest } from './request-head.js';
import { HEADER_TABLE_BYTES } from './settings.js';
import type { Stream } from './stream.js';
import type { StreamHistory } from './stream-history.js';

/** Connection as its header blocks see it. */
export interface RequestsOwner extends UnaryStreamOwner {
  readonly handlers: Handlers;
  readonly streams: CallTable<Stream>;
  readonly history: StreamHistory;
  /** Budget for control frames that no call paid for. */
  readonly idleFrames: Budget;
  /** Whether new streams are refused, because the final GOAWAY was sent. */
  readonly refusesStreams: boolean;
  /** Counts a control frame against the budget. @param cost in frames of the cheapest kind */
  idleFrame(name: string, cost?: number): void;
  /** Counts a stream that ended early, after work for nothing. Calls that finish pay back into the budget. */
  chargeReset(): void;
  /** Ends the connection with an error (RFC 9113 section 5.4.1). */
  fail(code: ErrorCode, text: string, reason?: Reason): void;
}

/** Handles complete header blocks, which open a stream or end it. */
export class Requests {
  readonly #connection: RequestsOwner;
  readonly #decoder = new HpackDecoder(HEADER_TABLE_BYTES);
  readonly #cache = new HeadCache();
  #fields: Field[] = [];
  /** The client has sent GOAWAY. Go's HTTP/2 server then ignores new streams, whatever their ids. */
  isClientLeaving = false;

  constructor(connection: RequestsOwner) {
    this.#connection = connection;
  }

  onBlock(id: number, endStream: boolean, buf: Buffer, start: number, end: number): void {
    const { history } = this.#connection;
    if (id > history.lastId && (id & 1) === 1) this.#onRequest(id, endStream, buf, start, end);
    else this.#onLaterBlock(id, endStream, buf, start, end);
  }

  /** Decodes a block. @returns -1: the connection has failed */
  #decode(buf: Buffer, start: number, end: number): number {
    this.#fields = [];
    const { headerListBytesMax } = this.#connection.limits;
    const bytes = this.#decoder.decode(buf, start, end, this.#fields, headerListBytesMax);
    if (bytes < 0) this.#connection.fail(Code.COMPRESSION_ERROR, 'not a header block');
    return bytes;
  }

  // --- blocks after the first of a stream ---

  #onLaterBlock(id: number, endStream: boolean, buf: Buffer, start: number, end: number): void {
    const connection = this.#connection;
    const stream = connection.streams.get(id);
    // Every block must be decoded to keep the table in sync (RFC 9113 section 4.3).
    if (this.#decode(buf, start, end) < 0) return;
    if (stream === undefined) return this.#onClosedStream(id);
    if (stream.remoteEnded) return connection.resetStream(id, Code.STREAM_CLOSED);
    const { contentLength } = stream.head;
    const isShort = contentLength >= 0 && stream.received < contentLength;
    if (!endStream || isShort || !areTrailers(this.#fields)) return connection.resetStream(id, Code.PROTOCOL_ERROR);
    stream.remoteEnded = true;
    stream.onRemoteEnd();
  }

  /** Handles a block on a stream that is closed, or that the client may not open (section 5.1.1). */
  #onClosedStream(id: number): void {
    const connection = this.#connection;
    connection.idleFrame('late HEADERS');
    if (readRequest(this.#fields) === null) return;
    const isIllegal = (id & 1) === 0 || connection.history.wasSkipped(id);
    if (isIllegal && !this.isClientLeaving)
      connection.fail(Code.PROTOCOL_ERROR, 'a stream id that is even or does not grow');
    // etcd may still have this stream open, and then ends only the stream.
    else connection.resetStream(id, Code.STREAM_CLOSED);
  }

  // --- new streams ---

  #onRequest(id: number, endStream: boolean, buf: Buffer, start: number, end: number): void {
    const connection = this.#connection;
    const { history, limits, streams } = connection;
    const { generation } = this.#decoder;
    let head = this.#cache.find(buf, start, end, generation);
    let bytes = 0;
    if (head === null) {
      bytes = this.#decode(buf, start, end);
      if (bytes < 0) return;
      if (bytes <= limits.headerListBytesMax) head = readRequest(this.#fields);
      if (head !== null && this.#decoder.generation === generation) this.#cache.keep(buf, start, end, generation, head);
    }
    const isTooLarge = bytes > limits.headerListBytesMax;
    if (!isTooLarge && (head === null || (endStream && head.contentLength > 0))) {
      // As in Go, a malformed request does not use up its id.
      connection.resetStream(id, Code.PROTOCOL_ERROR);
      return connection.idleFrame('malformed HEADERS');
    }
    history.open(id);
    connection.idleFrames.give(CONTROL_FRAMES_PER_CALL);
    // A GOAWAY already named the last stream (section 6.8).
    if (connection.refusesStreams) return;
    if (head === null) return this.#respond(id, endStream, new RequestHead(), Texts.headersTooLarge, 431);
    if (streams.size >= (limits.concurrentStreamsMax || STREAMS_MAX)) {
      connection.resetStream(id, Code.REFUSED_STREAM);
      return connection.chargeReset();
    }
    if (head.isGrpc) this.#onCall(id, endStream, head);
    else this.#onHttp(id, endStream, head);
  }

  #onHttp(id: number, endStream: boolean, head: RequestHead): void {
    const { handlers } = this.#connection;
    if (handlers.http === undefined) return this.#respond(id, endStream, head, notGrpc(head.contentType), 415);
    const exchange = new HttpExchange(this.#connection, id, head);
    this.#begin(exchange, endStream);
    exchange.open((request) => handlers.http!(request));
    this.#maybeEnd(exchange);
  }

  #onCall(id: number, endStream: boolean, head: RequestHead): void {
    const connection = this.#connection;
    if (!head.isChecked) {
      head.isChecked = true;
      head.refusal ??= refusalOf(head);
    }
    const { refusal } = head;
    if (refusal !== null) return this.#respond(id, endStream, head, refusal, refusal.httpStatus);
    head.route ??= connection.handlers.lookup(head.path);
    const handler = head.route as GrpcHandler;
    if (handler.kind === 'refused') return this.#respond(id, endStream, head, handler.status, 200);
    if (head.encoding !== '' && head.encoding !== 'identity' && head.encoding !== 'gzip') {
      return this.#respond(id, endStream, head, unknownEncoding(head.encoding), 200);
    }
    if (head.timeoutMs === 0) return this.#respond(id, endStream, head, Texts.deadline, 200);
    if (handler.kind === 'unary') {
      const call = new UnaryStream(connection, id, head, handler);
      this.#begin(call, endStream);
      call.startDeadline();
      this.#maybeEnd(call);
    } else {
      const call = new MessageStream(connection, id, head, handler);
      this.#begin(call, endStream);
      call.startDeadline();
      call.open();
      this.#maybeEnd(call);
    }
  }

  /** Answers a request without a handler. */
  #respond(id: number, endStream: boolean, head: RequestHead, status: Status, httpStatus: number): void {
    const call = new RefusedCall(this.#connection, id, head, status, httpStatus);
    this.#begin(call, endStream);
    call.respond();
  }

  #begin(stream: Stream, endStream: boolean): void {
    stream.remoteEnded = endStream;
    this.#connection.streams.set(stream.id, stream);
  }

  #maybeEnd(stream: Stream): void {
    if (stream.remoteEnded && !stream.closed) stream.onRemoteEnd();
  }
}

function refusalOf(head: RequestHead): RequestHead['refusal'] {
  for (const { name, value } of head.fields) {
    const fault = isBinary(name) ? binaryFault(name, value) : null;
    if (fault !== null) return { httpStatus: 400, code: 13, message: fault };
  }
  return head.method === 'POST' ? null : { httpStatus: 405, ...notPost(head.method) };
}
