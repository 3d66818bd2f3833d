import { uint32 } from '../../util/bytes/uint32.js';
import { RingBuffer } from '../../util/collections/ring-buffer.js';
import { ErrorCode } from '../error-code.js';
import type { GrpcHandler, Status, StreamCall, StreamListener } from '../handlers.js';
import { STREAM_BYTES } from '../limits.js';
import type { RequestHead } from '../request-head.js';
import { MESSAGE_HEAD_BYTES, Queued } from '../stream.js';
import type { GrpcStreamOwner } from './grpc-stream.js';
import { GrpcStream } from './grpc-stream.js';
import { deflate, inflate, isWorthDeflating } from './gzip.js';
import { MessageReader } from './message-reader.js';
import { Texts } from './texts.js';

type StreamHandler = GrpcHandler & { kind: 'stream' };

/**
 * Streaming call. Its listener pulls: while it does not ask, the client can send up to the stream's window, which is
 * renewed as messages are read.
 */
export class MessageStream extends GrpcStream implements StreamCall {
  readonly #handler: StreamHandler;
  #listener: StreamListener | null = null;
  readonly #reader = new MessageReader();
  #wanted = false;
  /** The listener is being called, or a message decompressed. Messages requested meanwhile are delivered afterwards. */
  #busy = false;
  /** A message is being decompressed. */
  #inflating = false;
  #overNotified = false;
  /** Messages to compress, and parts that wait behind them, in order. The first is in progress. */
  #packing: RingBuffer<{ readonly bytes: Buffer; readonly kind: Queued }> | null = null;
  #packingBytes = 0;
  /** Status for `end`, which waits for the last of them. */
  #endStatus: Status | null = null;
  /** The memory of the unary calls that the stream carries. */
  #carriedBytes = 0;

  constructor(connection: GrpcStreamOwner, id: number, head: RequestHead, handler: StreamHandler) {
    super(connection, id, head);
    this.#handler = handler;
  }

  open(): void {
    this.#listener = this.#handler.onOpen(this);
    // The call may have ended before it had a listener.
    if (this.closed) this.#notifyOver();
  }

  override get isUnary(): boolean {
    return this.#carriedBytes > 0;
  }

  // --- called by the handler (StreamCall) ---

  carry(calls: number, requestBytes: number, run: () => void): void {
    this.#carriedBytes = requestBytes + calls * STREAM_BYTES;
    this.connection.bytes.requests += this.#carriedBytes;
    this.connection.dispatch({ run: () => this.finished || run() });
  }

  read(): void {
    if (this.finished || this.#endStatus !== null) return;
    this.#wanted = true;
    if (!this.#busy && (this.#reader.length > 0 || this.remoteEnded)) this.connection.wake(this);
  }

  send(message: Buffer): boolean {
    if (this.finished || this.#endStatus !== null) return true;
    if (this.usesGzip && isWorthDeflating(message)) this.#pack(message, Queued.MESSAGE);
    else if (!this.usesGzip && !this.isChunkedResponse) this.enqueue(message);
    else {
      // The message brings its head along: the stream's own heads may say "compressed", and a chunk may be truncated.
      if (!this.isTruncated) this.beginMessage(message.length);
      this.sendPart(message);
    }
    return this.hasRoom();
  }

  override truncate(): boolean {
    return !this.usesGzip && super.truncate();
  }

  beginMessage(bytes: number): void {
    const head = Buffer.allocUnsafe(MESSAGE_HEAD_BYTES);
    head[0] = 0;
    head.writeUInt32BE(bytes, 1);
    this.#sendPart(head, Queued.FIRST_PART);
  }

  sendPart(part: Buffer): boolean {
    return this.#sendPart(part, Queued.NEXT_PART);
  }

  #sendPart(part: Buffer, kind: Queued): boolean {
    if (this.finished || this.#endStatus !== null || part.length === 0) return true;
    if (this.#packing !== null && this.#packing.length > 0) this.#pack(part, kind);
    else this.enqueue(part, kind);
    return this.hasRoom();
  }

  reset(): void {
    this.abort(ErrorCode.INTERNAL_ERROR);
  }

  end(status: Status): void {
    if (this.finished || this.#endStatus !== null) return;
    this.#wanted = false;
    if (this.#packing !== null && this.#packing.length > 0) this.#endStatus = status;
    else this.finishWith(status);
  }

  // --- called by the connection ---

  override onBytes(buf: Buffer, start: number, end: number): number {
    if (this.finished || this.#endStatus !== null) return 0;
    let pos = start;
    if (this.#reader.length === 0 && !this.#busy) {
      this.#busy = true;
      while (this.#wanted && end - pos >= MESSAGE_HEAD_BYTES) {
        const flag = buf[pos]!;
        const length = uint32(buf, pos + 1);
        const refusal = this.refusalOf(flag, length);
        if (refusal !== null) {
          this.end(refusal);
          break;
        }
        const to = pos + MESSAGE_HEAD_BYTES + length;
        if (to > end) break;
        const message = buf.subarray(pos + MESSAGE_HEAD_BYTES, to);
        pos = to;
        this.#give(flag, message);
      }
      if (!this.#inflating) this.#busy = false;
      if (this.finished || this.#endStatus !== null) return 0;
    }
    if (pos === end) return 0;
    this.#reader.push(buf, pos, end);
    const { connection } = this;
    connection.bytes.partial += end - pos;
    if (!this.#wanted) return end - pos;
    // The bytes belong to the requested message, so the client may continue.
    this.#pump();
    if (connection.bytes.partial > connection.limits.partialBytesMax) this.end(Texts.tooMuchAtOnce);
    return 0;
  }

  override onRemoteEnd(): void {
    if (this.#wanted) this.#pump();
  }

  override onWake(): void {
    this.#pump();
  }

  override onDrain(): void {
    if (!this.finished && this.#endStatus === null) this.#listener?.onDrain();
  }

  override onDeadline(): void {
    this.#wanted = false;
    this.finishWith(Texts.deadline);
  }

  override onClosed(): void {
    this.#wanted = false;
    this.connection.bytes.partial -= this.#reader.length;
    this.connection.bytes.requests -= this.#carriedBytes;
    if (this.#listener !== null) this.#notifyOver();
  }

  #notifyOver(): void {
    if (this.#overNotified) return;
    this.#overNotified = true;
    this.#listener?.onClose();
  }

  /** Delivers requested messages that are complete. */
  #pump(): void {
    if (this.#busy) return;
    this.#busy = true;
    while (this.#wanted && !this.finished) {
      if (this.#reader.hasHead) {
        const refusal = this.refusalOf(this.#reader.flag, this.#reader.messageLength);
        if (refusal !== null) {
          this.end(refusal);
          break;
        }
      }
      const flag = this.#reader.hasHead ? this.#reader.flag : 0;
      const message = this.#reader.take();
      if (message !== null) {
        this.connection.bytes.partial -= message.length + MESSAGE_HEAD_BYTES;
        this.#releaseUpTo(message.length + MESSAGE_HEAD_BYTES);
        this.#give(flag, message);
        if (this.#inflating) return;
        continue;
      }
      // All bytes so far belong to the requested message.
      this.#releaseUpTo(this.#reader.length);
      if (!this.remoteEnded) break;
      this.#wanted = false;
      // gRPC for Go treats a partial head like the end of the stream.
      if (this.#reader.hasHead) this.end(Texts.brokenOffStream);
      else this.#listener?.onHalfClose();
    }
    this.#busy = false;
  }

  #releaseUpTo(bytes: number): void {
    const released = Math.min(bytes, this.unread);
    if (released > 0) this.release(released);
  }

  #give(flag: number, message: Buffer): void {
    this.#wanted = false;
    if (flag === 0) {
      this.#listener?.onMessage(message);
      return;
    }
    this.#inflating = true;
    inflate(message, this.connection.limits.messageBytesMax, (refusal, plain) => {
      this.#inflating = false;
      if (this.finished) return;
      if (refusal !== null) this.end(refusal);
      else this.#listener?.onMessage(plain);
      this.#busy = false;
      if (this.#wanted) this.#pump();
    });
  }

  #pack(bytes: Buffer, kind: Queued): void {
    this.#packing ??= new RingBuffer(4);
    this.#packing.push({ bytes, kind });
    this.#packingBytes += bytes.length;
    if (this.#packing.length === 1) this.#packNext();
  }

  #packNext(): void {
    let next = this.#packing?.peek();
    for (; next !== undefined && next.kind !== Queued.MESSAGE; next = this.#packing?.peek()) {
      this.#packing?.shift();
      this.#packingBytes -= next.bytes.length;
      this.enqueue(next.bytes, next.kind);
    }
    if (next === undefined) {
      if (this.#endStatus !== null) this.finishWith(this.#endStatus);
      return;
    }
    const message = next.bytes;
    deflate(message, (packed) => {
      this.#packing?.shift();
      this.#packingBytes -= message.length;
      if (this.finished) return;
      // A message that cannot be compressed, for lack of memory, ends the call.
      if (packed === null) return this.finishWith({ code: 8, message: 'grpc: out of memory while compressing' });
      this.prefixFlag = 1;
      this.enqueue(packed);
      this.#packNext();
    });
  }

  protected override get unsentBytes(): number {
    return this.pendingBytes + this.#packingBytes;
  }
}
