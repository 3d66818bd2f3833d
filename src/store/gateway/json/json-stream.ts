import { escapeHtml } from '../../../base/go/escape-html.js';
import type { ClientReader } from '../../../base/memory/index.js';
import type { CallMetrics, Status, StreamRoute } from '../../rpc/index.js';
import { CLIENT_LEFT, Code, StreamCall } from '../../rpc/index.js';
import type { ExchangeListener } from '../http.js';
import { BodyTimer } from './body-timer.js';
import { toJson } from './codec/encode.js';
import { JsonSplitter } from './codec/splitter.js';
import { hangUp, refuse } from './gateway-context.js';
import type { JsonCall } from './json-call.js';
import { encodeRequest } from './json-call.js';
import { elementsAsJson } from './json-elements.js';
import { httpStatusOf, streamErrorJson } from './json-status.js';
import { DEADLINE, FROM_GRPC } from './json-unary.js';
import { metadataOf } from './metadata.js';

const COMMA = Buffer.from(',');
const LINE_END = Buffer.from(']}}\n');

/**
 * Streaming call as JSON: requests follow each other in the body, and each response is a line. An unreadable request only ends the
 * client's side, as in grpc-gateway. Lock and Campaign are streams only for the router: their one response has the unary format.
 */
export class JsonStream extends StreamCall implements ExchangeListener {
  readonly #call: JsonCall;
  readonly #route: StreamRoute;
  readonly #callMetrics: CallMetrics;
  readonly #splitter = new JsonSplitter();
  #startedAt = 0;
  /** The request of an rpc that takes only one request. */
  #single: Buffer | null = null;
  #deadlineTimer: unknown = null;
  /** Runs until the first message of the body is complete. Later messages have no time limit. */
  #firstTimer: BodyTimer | null = null;
  /** Bytes that an incomplete message has reserved in the budget of all bodies. */
  #heldBytes = 0;
  /** Three flags: the service waits for a message; a chunk of the body was requested; the client has ended its side. */
  #wanted = false;
  #reading = false;
  #halfClosed = false;
  #hasHead = false;
  #response: Buffer | null = null;
  #ended = false;
  /** For a message that is sent in parts: the bytes of protobuf still to come, and the JSON before the first part. */
  #restBytes = 0;
  #opening = '';
  /** The length of that message's line, and how much of it is written. */
  #lineBytes = 0;
  #lineOffset = 0;

  constructor(call: JsonCall, route: StreamRoute) {
    super();
    this.#call = call;
    this.#route = route;
    this.#callMetrics = call.context.router.callMetrics(route);
  }

  /** Starts a call whose body is a stream of requests. */
  open(): void {
    const { exchange, context } = this.#call;
    exchange.listen(this, { isSingle: false, budget: context.bodies });
    this.#firstTimer = new BodyTimer(context.timers, () => this.#hangUp(408, '408 Request Timeout'));
    this.#begin();
  }

  openWith(request: Buffer): this {
    this.#single = request;
    this.#splitter.end();
    this.#begin();
    return this;
  }

  #begin(): void {
    const { context, deadline } = this.#call;
    context.open.add(this);
    this.#startedAt = this.#callMetrics.start();
    if (deadline !== 0) {
      const left = Math.max(0, deadline - context.clock.now());
      this.#deadlineTimer = context.timers.set(left, () => this.end(DEADLINE));
    }
    context.router.stream(this.#route, this);
  }

  get deadline(): number {
    return this.#call.deadline;
  }

  override get remote(): string {
    return this.#call.exchange.remote;
  }

  override get reader(): ClientReader {
    return this.#call.exchange.reader;
  }

  override get isRecoded(): boolean {
    return true;
  }

  metadata(name: string): string | undefined {
    return metadataOf(this.#call.exchange, name);
  }

  read(): void {
    this.#wanted = true;
    queueMicrotask(() => {
      try {
        this.#give();
      } catch (err) {
        this.end(this.#call.context.router.failed(err as Error, this.remote));
      }
    });
  }

  send(message: Buffer): boolean {
    if (this.#ended) return true;
    // After a truncation of the queue, the same message is sent again. Do not count it twice.
    if (!this.reader.queue.isTruncated) {
      this.#callMetrics.give(message.length);
      this.trace?.sent(message);
    }
    if (!this.#route.rpc.serverStreaming) {
      this.#response = message;
      return true;
    }
    this.#head();
    const { response: codec } = this.#route.rpc;
    return this.#call.exchange.write(`{"result":${escapeHtml(toJson(codec, codec.decode(message)))}}\n`);
  }

  override measurePart(part: Buffer): number {
    return COMMA.length + elementsAsJson(this.#route.rpc.response, part, this.#call.context.timers).elements.length;
  }

  override beginMessage(head: Buffer, restBytes: number, measuredBytes: number): void {
    if (this.#ended) return;
    this.#callMetrics.give(head.length + restBytes);
    this.trace?.sentInParts(head.length + restBytes);
    this.#head();
    const { response: codec } = this.#route.rpc;
    this.#opening = `{"result":${escapeHtml(toJson(codec, codec.decode(head))).slice(0, -1)}`;
    this.#restBytes = restBytes;
    this.#lineBytes = Buffer.byteLength(this.#opening) + measuredBytes + LINE_END.length;
    this.#lineOffset = 0;
  }

  override sendPart(part: Buffer): boolean {
    if (this.#ended) return true;
    const { start, elements } = elementsAsJson(this.#route.rpc.response, part, this.#call.context.timers);
    const isFirst = this.#lineOffset === 0;
    if (isFirst) this.#lineBytes += start.length;
    this.#writePart(isFirst ? Buffer.from(`${this.#opening},${start}`) : COMMA);
    this.#restBytes -= part.length;
    const hasRoom = this.#writePart(elements);
    return this.#restBytes > 0 ? hasRoom : this.#writePart(LINE_END) && hasRoom;
  }

  #writePart(json: Buffer): boolean {
    const offset = this.#lineOffset;
    this.#lineOffset += json.length;
    return this.#call.exchange.writePart(json, offset, this.#lineBytes);
  }

  override reset(status: Status): void {
    if (!this.#finish(status)) return;
    this.#call.exchange.abort();
    this.over();
  }

  end(status: Status): void {
    // Abort in the middle of a message, since an error line would become part of that message.
    if (this.#restBytes > 0 || this.reader.queue.isTruncated) return this.reset(status);
    if (!this.#finish(status)) return;
    const { context, exchange, cors } = this.#call;
    if (!this.#route.rpc.serverStreaming) {
      if (status.code !== Code.OK) refuse(context, exchange, cors, status);
      else this.#reply();
    } else if (status.code === Code.OK) {
      if (!this.#hasHead) exchange.respond(200, cors);
      exchange.end();
    } else {
      if (!this.#hasHead) exchange.respond(httpStatusOf(status.code), { ...cors, 'Content-Type': 'application/json' });
      exchange.write(streamErrorJson(status, context.legacyErrors));
      exchange.end();
    }
    this.over();
  }

  onData(chunk: Buffer): void {
    this.#reading = false;
    if (this.#ended) return;
    this.#firstTimer?.received(chunk.length);
    this.#splitter.push(chunk);
    this.#give();
  }

  onEnd(): void {
    this.#reading = false;
    this.#splitter.end();
    this.#give();
  }

  onDrain(): void {
    if (!this.#ended) this.handlers.onDrain();
  }

  onClose(): void {
    if (this.#finish(CLIENT_LEFT)) this.over();
  }

  #reply(): void {
    const { response: codec } = this.#route.rpc;
    const { exchange, cors } = this.#call;
    const body = toJson(codec, codec.decode(this.#response ?? Buffer.alloc(0)));
    exchange.respond(200, { ...cors, ...FROM_GRPC, 'Content-Length': String(Buffer.byteLength(body)) });
    exchange.end(body);
  }

  #head(): void {
    if (this.#hasHead) return;
    this.#hasHead = true;
    this.#call.exchange.respond(200, { ...this.#call.cors, ...FROM_GRPC });
  }

  /** Delivers the next message, if it is wanted and complete. */
  #give(): void {
    while (this.#wanted && !this.#ended && !this.#halfClosed) {
      const message = this.#next();
      if (message === undefined) return;
      this.#wanted = false;
      if (message === null) {
        this.#halfClosed = true;
        this.handlers.onHalfClose();
      } else {
        this.#callMetrics.take(message);
        this.trace?.received(message);
        this.handlers.onMessage(message);
      }
    }
  }

  /** @returns undefined if the next message is incomplete; null if none is left, or the rest is unreadable */
  #next(): Buffer | null | undefined {
    if (this.#single !== null) {
      const message = this.#single;
      this.#single = null;
      return message;
    }
    const { context } = this.#call;
    const found = this.#splitter.next();
    if (found.kind === 'more') {
      if (this.#splitter.pendingBytes > context.bodies.bytesMax) this.#hangUp(413, '413 Request Entity Too Large');
      else if (!this.#hold(this.#splitter.pendingBytes)) this.#hangUp(429, '429 Too Many Requests');
      else if (!this.#reading) {
        this.#reading = true;
        this.#call.exchange.read();
      }
      return undefined;
    }
    this.#stopWaiting();
    this.#hold(0);
    if (found.kind !== 'value') return null;
    const message = encodeRequest(this.#route.rpc, found.bytes, context.receiveBytesMax);
    if (Buffer.isBuffer(message)) return message;
    if (message.code !== Code.RESOURCE_EXHAUSTED) return null;
    this.end(message);
    return undefined;
  }

  #hangUp(status: number, text: string): void {
    if (this.#restBytes > 0) return this.reset(CLIENT_LEFT);
    if (!this.#finish(CLIENT_LEFT)) return;
    if (!this.#hasHead) hangUp(this.#call.exchange, this.#call.cors, status, text);
    else {
      this.#call.exchange.hangUp();
      this.#call.exchange.end();
    }
    this.over();
  }

  /** @returns false if the memory budget has no room for these bytes */
  #hold(bytes: number): boolean {
    if (!this.#call.context.bodies.take(bytes - this.#heldBytes)) return false;
    this.#heldBytes = bytes;
    return true;
  }

  #stopWaiting(): void {
    this.#firstTimer?.stop();
    this.#firstTimer = null;
  }

  /** @returns whether the call was still open */
  #finish(status: Status): boolean {
    if (this.#ended) return false;
    this.#ended = true;
    const { context } = this.#call;
    this.#stopWaiting();
    this.#hold(0);
    if (this.#deadlineTimer !== null) context.timers.clear(this.#deadlineTimer);
    context.open.delete(this);
    this.#callMetrics.end(status.code, this.#startedAt);
    this.trace?.ended(status);
    return true;
  }
}
