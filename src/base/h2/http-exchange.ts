import { RingBuffer } from '../util/collections/ring-buffer.js';
import { ErrorCode } from './error-code.js';
import type { HttpListener, HttpRequest } from './handlers.js';
import type { HpackEncoder } from './hpack/encoder.js';
import { Indexing } from './hpack/encoder.js';
import { Name } from './hpack/field.js';
import type { RequestHead } from './request-head.js';
import type { Socket } from './socket.js';
import type { StreamOwner } from './stream.js';
import { Queued, Stream } from './stream.js';

/** Fields that are not allowed in HTTP/2 (RFC 9113 section 8.2.2). */
const NOT_SENT = /^(?:connection|proxy-connection|keep-alive|transfer-encoding|upgrade)$/;
/** Allowed names and values. A client may reject a whole response for one header that breaks them. */
const NAME = /^[!#$%&'*+.^_`|~0-9a-z-]+$/;
const NOT_IN_VALUES = /[\0\r\n]|^[ \t]|[ \t]$/;

/** Plain HTTP request (not gRPC) and its response. */
export class HttpExchange extends Stream implements HttpRequest {
  #listener: HttpListener | null = null;
  readonly #body = new RingBuffer<Buffer>(4);
  #wanted = false;
  #busy = false;
  #overTold = false;
  #responded = false;
  #httpStatus = 200;
  #headers: (readonly [string, string])[] = [];

  constructor(connection: StreamOwner, id: number, head: RequestHead) {
    super(connection, id, head);
    this.prefixBytes = 0;
  }

  open(handler: (request: HttpRequest) => HttpListener): void {
    this.#listener = handler(this);
    if (this.closed) this.#tellOver();
  }

  // --- called by the handler (HttpRequest) ---

  get method(): string {
    return this.head.method;
  }

  get target(): string {
    return this.head.path;
  }

  get scheme(): string {
    return this.head.scheme;
  }

  get authority(): string {
    return this.head.authority;
  }

  get certificateName(): string {
    return this.connection.certificateName;
  }

  get socket(): Socket {
    return this.connection.socket;
  }

  get isEmpty(): boolean {
    return this.remoteEnded && this.received === 0;
  }

  header(name: string): string | undefined {
    let all: string | undefined;
    for (const field of this.head.fields) {
      if (field.name !== name) continue;
      all = all === undefined ? field.value : `${all}${name === 'cookie' ? '; ' : ', '}${field.value}`;
    }
    return all;
  }

  *headers(): Iterable<readonly [string, string]> {
    for (const { name, value, kind } of this.head.fields) if (kind !== Name.HOST) yield [name, value];
  }

  read(): void {
    if (this.finished) return;
    this.#wanted = true;
    if (!this.#busy) this.connection.wake(this);
  }

  respond(status: number, headers: Iterable<readonly [string, string]>): void {
    if (this.#responded || this.finished) return;
    this.#responded = true;
    this.#httpStatus = status;
    for (const [name, value] of headers) {
      if (!NOT_SENT.test(name) && NAME.test(name) && !NOT_IN_VALUES.test(value)) this.#headers.push([name, value]);
    }
    this.connection.makeReady(this);
  }

  write(body: Buffer, beginsFrame = false): boolean {
    if (this.finished || body.length === 0) return true;
    if (!this.#responded) this.respond(200, []);
    if (this.head.method === 'HEAD') return true;
    this.enqueue(body, beginsFrame ? Queued.FIRST_PART : Queued.NEXT_PART);
    return this.hasRoom();
  }

  end(): void {
    if (!this.#responded) this.respond(200, []);
    this.finish();
  }

  cancel(): void {
    this.abort(ErrorCode.INTERNAL_ERROR);
  }

  // --- called by the connection ---

  override onBytes(buf: Buffer, start: number, end: number): number {
    if (this.finished || start === end) return 0;
    // A view keeps the whole receive buffer alive, so small chunks are copied.
    const chunk = buf.subarray(start, end);
    this.#body.push(chunk.length * 4 < buf.length ? Buffer.from(chunk) : chunk);
    // The chunk is delivered in a moment, and then released.
    if (this.#wanted) this.connection.wake(this);
    return end - start;
  }

  override onRemoteEnd(): void {
    if (this.#wanted) this.connection.wake(this);
  }

  override onWake(): void {
    if (this.#busy) return;
    this.#busy = true;
    while (this.#wanted && !this.finished) {
      const chunk = this.#body.shift();
      if (chunk === undefined && !this.remoteEnded) break;
      this.#wanted = false;
      if (chunk === undefined) {
        this.#listener?.onEnd();
      } else {
        this.release(chunk.length);
        this.#listener?.onData(chunk);
      }
    }
    this.#busy = false;
  }

  override onDrain(): void {
    if (!this.finished) this.#listener?.onDrain();
  }

  override onDeadline(): void {}

  override onClosed(): void {
    this.#wanted = false;
    this.#body.clear();
    if (this.#listener !== null) this.#tellOver();
  }

  #tellOver(): void {
    if (this.#overTold) return;
    this.#overTold = true;
    this.#listener?.onClose();
  }

  override responseBlock(encoder: HpackEncoder): Buffer {
    encoder.begin();
    encoder.add(':status', String(this.#httpStatus), Indexing.NONE);
    for (const [name, value] of this.#headers) {
      encoder.add(name, value, name === 'set-cookie' ? Indexing.NEVER : Indexing.NONE);
    }
    return encoder.finish();
  }

  override get trailerBlockIsNone(): boolean {
    return true;
  }

  override trailerBlock(): Buffer | null {
    return null;
  }
}
