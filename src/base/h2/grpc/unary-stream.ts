import type { Admission } from '../../memory/index.js';
import { uint32 } from '../../util/bytes/uint32.js';
import { ErrorCode } from '../error-code.js';
import type { GrpcHandler, PartedReply, Status, UnaryCall } from '../handlers.js';
import type { RequestHead } from '../request-head.js';
import { MESSAGE_HEAD_BYTES, Queued } from '../stream.js';
import type { GrpcStreamOwner } from './grpc-stream.js';
import { GrpcStream } from './grpc-stream.js';
import { deflate, inflate, isWorthDeflating } from './gzip.js';
import { MessageReader } from './message-reader.js';
import { Texts } from './texts.js';

const EMPTY = Buffer.alloc(0);
/** Part of the server's memory up to which large responses are held whole and compressed. gRPC lets any message go without. */
const COMPRESSED_PART = 1 / 4;

type PartListener = Parameters<UnaryCall['replyInParts']>[1];
type UnaryHandler = GrpcHandler & { kind: 'unary' };

/** Connection as unary calls see it. */
export interface UnaryStreamOwner extends GrpcStreamOwner {
  readonly admission: Admission;
}

/** Unary call. Its handler is called when the message is complete. Later bytes from the client are dropped. */
export class UnaryStream extends GrpcStream implements UnaryCall {
  declare readonly connection: UnaryStreamOwner;
  request: Buffer = EMPTY;
  readonly #handler: UnaryHandler;
  /** Created with the first byte of an incomplete head or message. */
  #reader: MessageReader | null = null;
  #waiting = true;
  #answered = false;
  /** Set while a request that is larger than the window arrives. */
  #releaseRequest: (() => void) | null = null;
  /** Bytes of a large response that is held whole in order to compress it. They count in the monitor's `responseBytes`. */
  #wholeBytes = 0;
  #listener: PartListener | null = null;

  constructor(connection: UnaryStreamOwner, id: number, head: RequestHead, handler: UnaryHandler) {
    super(connection, id, head);
    this.#handler = handler;
  }

  override get isUnary(): boolean {
    return true;
  }

  get isOver(): boolean {
    return this.#answered || this.finished;
  }

  reply(response: Buffer): void {
    if (this.#answered || this.finished) return;
    this.#answered = true;
    if (this.usesGzip && isWorthDeflating(response)) return this.#replyPacked(response);
    this.enqueue(response);
    this.finish();
  }

  replyInParts(bytes: number, listener: PartListener): PartedReply {
    const { monitor, limits } = this.connection;
    const compresses = this.usesGzip && monitor.responseBytes + bytes <= limits.serverBytesMax * COMPRESSED_PART;
    const whole = compresses ? Buffer.allocUnsafe(bytes) : null;
    this.#wholeBytes = whole?.length ?? 0;
    monitor.responseBytes += this.#wholeBytes;
    let written = 0;
    this.#answered = true;
    this.#listener = listener;
    this.isPaced = true;
    if (whole === null) {
      // The message's head is sent as a separate part, and the parts have no length prefix.
      const head = Buffer.alloc(MESSAGE_HEAD_BYTES);
      head.writeUInt32BE(bytes, 1);
      this.enqueue(head, Queued.FIRST_PART);
    }
    return {
      reader: this.reader,
      write: (part) => {
        if (this.finished || part.length === 0) return true;
        if (whole === null) this.enqueue(part, Queued.NEXT_PART);
        else written += part.copy(whole, written);
        return this.hasRoom();
      },
      end: () => (whole === null ? this.finish() : this.#replyPacked(whole)),
      abort: () => this.abort(ErrorCode.INTERNAL_ERROR),
    };
  }

  override onDrain(): void {
    this.#listener?.onDrain();
  }

  refuse(status: Status): void {
    if (this.#answered || this.finished) return;
    this.#answered = true;
    this.#waiting = false;
    this.#dropPartial();
    this.finishWith(status);
  }

  override onBytes(buf: Buffer, start: number, end: number): number {
    if (!this.#waiting) return 0;
    if (this.#reader === null && end - start >= MESSAGE_HEAD_BYTES) {
      const flag = buf[start]!;
      const length = uint32(buf, start + 1);
      const refusal = this.refusalOf(flag, length);
      const from = start + MESSAGE_HEAD_BYTES;
      if (refusal !== null) this.refuse(refusal);
      else if (from + length <= end) this.#complete(flag, buf.subarray(from, from + length));
      else this.#keep(buf, start, end);
    } else {
      this.#keep(buf, start, end);
    }
    return 0;
  }

  override onRemoteEnd(): void {
    if (!this.#waiting) return;
    // gRPC for Go treats a partial head like the end of the stream.
    this.refuse(this.#reader?.hasHead ? Texts.brokenOffUnary : Texts.noMessage);
  }

  override onDeadline(): void {
    this.refuse(Texts.deadline);
  }

  override onClosed(): void {
    this.#waiting = false;
    this.#answered = true;
    this.connection.bytes.requests -= this.request.length;
    this.connection.monitor.responseBytes -= this.#wholeBytes;
    this.#dropPartial();
    this.#listener?.onClose();
  }

  /** Called by the connection once it has room for a response. */
  run(): void {
    if (!this.#answered) this.#handler.onCall(this);
  }

  /** Opens the window for a large request once the server has room for it. */
  #awaitAdmission(bytes: number): void {
    this.waitsForRoom = true;
    this.#releaseRequest = this.connection.admission.reserve(this.connection, bytes, () => {
      this.waitsForRoom = false;
      this.connection.credit(this, bytes);
    });
  }

  #keep(buf: Buffer, start: number, end: number): void {
    const { connection } = this;
    this.#reader ??= new MessageReader();
    const reader = this.#reader;
    const hadHead = reader.hasHead;
    connection.bytes.partial += end - start;
    reader.push(buf, start, end);
    if (!reader.hasHead) return;
    if (!hadHead) {
      const refusal = this.refusalOf(reader.flag, reader.messageLength);
      if (refusal !== null) return this.refuse(refusal);
      const isLarge = reader.messageLength + MESSAGE_HEAD_BYTES > connection.limits.streamWindowBytes;
      if (isLarge) this.#awaitAdmission(reader.messageLength);
    }
    const { flag } = reader;
    const message = reader.take();
    if (message !== null) {
      this.#dropPartial(message.length + MESSAGE_HEAD_BYTES);
      this.#complete(flag, message);
    } else if (connection.bytes.partial > connection.limits.partialBytesMax) {
      this.refuse(Texts.tooMuchAtOnce);
    }
  }

  #dropPartial(taken = 0): void {
    if (this.#reader === null) return;
    this.connection.bytes.partial -= this.#reader.length + taken;
    this.#reader = null;
    this.waitsForRoom = false;
    this.#releaseRequest?.();
  }

  #complete(flag: number, message: Buffer): void {
    this.#waiting = false;
    if (flag === 0) {
      this.#take(message);
      this.connection.dispatch(this);
      return;
    }
    inflate(message, this.connection.limits.messageBytesMax, (refusal, plain) => {
      if (this.#answered) return;
      if (refusal !== null) return this.refuse(refusal);
      this.#take(plain);
      this.connection.dispatch(this);
    });
  }

  #take(request: Buffer): void {
    this.request = request;
    this.connection.bytes.requests += request.length;
  }

  #replyPacked(response: Buffer): void {
    deflate(response, (packed) => {
      if (this.finished) return;
      if (packed !== null) this.prefixFlag = 1;
      this.enqueue(packed ?? response);
      this.finish();
    });
  }
}
