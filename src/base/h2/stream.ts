import type { ClientMonitor, SendQueue } from '../memory/index.js';
import { ClientReader, TRUNCATED_BYTES } from '../memory/index.js';
import { RingBuffer } from '../util/collections/ring-buffer.js';
import type { ByteCounts } from './byte-counts.js';
import type { Timed } from './deadline-wheel.js';
import { ErrorCode } from './error-code.js';
import type { HpackEncoder } from './hpack/encoder.js';
import type { Limits } from './limits.js';
import type { RequestHead } from './request-head.js';
import type { PeerSettings } from './settings.js';
import type { Socket } from './socket.js';

/** Bytes of a gRPC message head: a flag and the length. */
export const MESSAGE_HEAD_BYTES = 5;

/** What a queued buffer is. The sender puts the stream's prefix before a whole message. Parts have none, and must not be empty. */
export const Queued = { MESSAGE: 0, FIRST_PART: 1, NEXT_PART: 2 } as const;
export type Queued = (typeof Queued)[keyof typeof Queued];

/** Connection as its streams see it. */
export interface StreamOwner {
  readonly limits: Limits;
  /** Bytes that the client may send on a new stream. */
  readonly streamWindow: number;
  readonly peer: PeerSettings;
  /** Inflow.turnAt. */
  readonly turnAt: number;
  readonly socket: Socket;
  /** Address of the client as host:port; '' if there is none. */
  readonly remote: string;
  /** Common name of the client's verified certificate; '' for none. */
  readonly certificateName: string;
  readonly bytes: ByteCounts;
  readonly monitor: ClientMonitor;
  /** Bytes that a stream may have queued now before its handler must wait. */
  readonly streamRoom: number;
  /** Queues a stream that has something to send. */
  makeReady(stream: Stream): void;
  /** Calls the stream's onWake before this turn's write. */
  wake(stream: Stream): void;
  /** Gives body bytes back to a stream. */
  credit(stream: Stream, bytes: number): void;
  /** Renews the connection's window, unless too many bytes are unread. */
  renewWindow(): void;
  /** Ends a stream at once and sends RST_STREAM. */
  resetStream(id: number, code: ErrorCode): void;
}

/**
 * Stream opened by a client (RFC 9113 section 5.1). Each side has its own state:
 *
 *   client   open -> remoteEnded               (END_STREAM)
 *   server   open -> finished -> closed        (the response is complete; END_STREAM was sent)
 *
 * RST_STREAM of either side and the end of the connection set `closed` at once. Subclasses interpret the bytes.
 */
export abstract class Stream implements Timed, SendQueue {
  readonly connection: StreamOwner;
  readonly id: number;
  readonly head: RequestHead;
  /** Inflow.turnAt when the stream was opened. */
  readonly openedAt: number;

  // --- receiving ---
  /** Bytes that the client may still send. */
  recvWindow: number;
  /** Bytes that the next WINDOW_UPDATE gives back. */
  recvCredit = 0;
  /** Received bytes that are given back only once they are read; part of connection.bytes.unread. */
  unread = 0;
  /** Body bytes received, as content-length counts them. */
  received = 0;
  remoteEnded = false;

  // --- sending ---
  sendWindow: number;
  /** Bytes before each queued buffer: gRPC's message head, or none. */
  prefixBytes = MESSAGE_HEAD_BYTES;
  /** Compression flag in the message head. */
  prefixFlag = 0;
  current: Buffer | null = null;
  /** Sent bytes of the current buffer, including its prefix. */
  currentPos = 0;
  /** Buffers after the current one, and the kind of each. */
  #more: { readonly buffers: RingBuffer<Buffer>; readonly kinds: RingBuffer<Queued> } | null = null;
  /** Queued bytes that were not sent, including prefixes; part of connection.bytes.pending. */
  pendingBytes = 0;
  sentBytes = 0;
  /** Bytes at the end of the last buffer that `truncate` has dropped. */
  #droppedBytes = 0;
  #clientReader: ClientReader | null = null;
  headSent = false;
  /** Everything queued was sent at least once. */
  answered = false;
  /** Nothing more will be queued. */
  finished = false;
  closed = false;
  /** The stream is in the sender's ring or waits for the connection's window. */
  isQueued = false;
  /** The stream's handler bounds the queued bytes, so they are no part of connection.bytes.pending and hold up no other call. */
  isPaced = false;
  /** See `StreamCall.isChunkedResponse`. */
  isChunkedResponse = false;
  /** The listener waits for `onDrain`. */
  isFull = false;
  /** The request waits for room in the server, so its window is not renewed (memory/admission.ts). */
  waitsForRoom = false;

  // --- the deadline ---
  deadline = 0;
  wheelNext: Timed | null = null;
  wheelPrevious: Timed | null = null;
  wheelSlot = -1;

  constructor(connection: StreamOwner, id: number, head: RequestHead) {
    this.connection = connection;
    this.id = id;
    this.head = head;
    this.openedAt = connection.turnAt;
    this.recvWindow = connection.streamWindow;
    this.sendWindow = connection.peer.windowBytes;
  }

  /**
   * Takes body bytes. They may be kept: their memory is not written to again.
   * @returns the number of unread bytes, to be passed to `release` once they are read
   */
  abstract onBytes(buf: Buffer, start: number, end: number): number;
  /** The client has ended its side. */
  abstract onRemoteEnd(): void;
  /** Called once when the stream is closed, for any reason. */
  abstract onClosed(): void;
  /** Header block before the body. @param only neither body nor trailers follow */
  abstract responseBlock(encoder: HpackEncoder, only: boolean): Buffer;
  /** Whether the body ends the stream, without a header block after it. */
  get trailerBlockIsNone(): boolean {
    return false;
  }
  /** Whether the stream has a single response, which its handler cannot hold back. */
  get isUnary(): boolean {
    return false;
  }
  /** Header block after the body; null: none. */
  abstract trailerBlock(encoder: HpackEncoder): Buffer | null;
  abstract onDeadline(): void;
  /** Called after `connection.wake`. */
  onWake(): void {}
  onDrain(): void {}

  /** Queues bytes after those that wait. */
  protected enqueue(bytes: Buffer, kind: Queued = Queued.MESSAGE): void {
    if (this.isTruncated) bytes = bytes.subarray(-this.#droppedBytes);
    this.#droppedBytes = 0;
    const start = this.#startOf(kind);
    if (this.current === null) {
      this.current = bytes;
      this.currentPos = start;
    } else {
      this.#more ??= { buffers: new RingBuffer(4), kinds: new RingBuffer(4) };
      this.#more.buffers.push(bytes);
      this.#more.kinds.push(kind);
    }
    this.countPending(bytes.length + this.prefixBytes - start);
    this.connection.makeReady(this);
  }

  /** Returns the first `currentPos` of a buffer. */
  #startOf(kind: Queued): number {
    return kind === Queued.MESSAGE ? 0 : this.prefixBytes;
  }

  /** Returns the length of the next DATA frame: the queued bytes of the current message, up to `bytesMax`. */
  nextFrameBytes(bytesMax: number): number {
    let bytes = this.current!.length + this.prefixBytes - this.currentPos;
    const more = this.#more;
    for (let i = 0; more !== null && i < more.kinds.length && bytes < bytesMax; i++) {
      if (more.kinds.at(i) !== Queued.NEXT_PART) break;
      bytes += more.buffers.at(i).length;
    }
    return Math.min(bytes, bytesMax);
  }

  /** Counts bytes that were queued. Bytes that were sent or dropped are negative. */
  countPending(bytes: number): void {
    this.pendingBytes += bytes;
    if (this.isPaced) return;
    this.connection.bytes.pending += bytes;
    if (this.isUnary) this.connection.bytes.unaryResponses += bytes;
    if (this.isUnary || this.isChunkedResponse) this.connection.monitor.responseBytes += bytes;
  }

  /** Moves on to the next buffer after the current one was sent. */
  advance(): void {
    this.current = this.#more?.buffers.shift() ?? null;
    this.currentPos = this.#startOf(this.#more?.kinds.shift() ?? Queued.MESSAGE);
  }

  get reader(): ClientReader {
    this.#clientReader ??= new ClientReader(this);
    return this.#clientReader;
  }

  get remote(): string {
    return this.connection.remote;
  }

  get local(): string {
    return this.connection.socket.local ?? '';
  }

  /** A stream with an open window waits only for its turn on the connection, so the connection's progress counts. */
  get progressBytes(): number {
    return this.sendWindow > 0 ? this.connection.bytes.sent : this.sentBytes;
  }

  get isTruncated(): boolean {
    return this.#droppedBytes > 0;
  }

  truncate(): boolean {
    const more = this.#more?.buffers.length ? this.#more : null;
    const last = more?.buffers.last() ?? this.current;
    const sent = (more === null ? this.currentPos : this.#startOf(more.kinds.last()!)) - this.prefixBytes;
    // The head of a message is made from the length of its buffer.
    if (last === null || sent < 0) return false;
    const kept = Buffer.from(last.subarray(sent, sent + TRUNCATED_BYTES));
    if (more === null) {
      this.current = kept;
      this.currentPos = this.prefixBytes;
    } else {
      more.buffers.pop();
      more.buffers.push(kept);
    }
    this.#droppedBytes = last.length - sent - kept.length;
    this.countPending(-this.#droppedBytes);
    return this.isTruncated;
  }

  /** etcd's clients resume a watch after INTERNAL_ERROR. After ENHANCE_YOUR_CALM they would give it up. */
  evict(): void {
    this.abort(this.isUnary ? ErrorCode.ENHANCE_YOUR_CALM : ErrorCode.INTERNAL_ERROR);
  }

  forEachQueued(visit: (buffer: Buffer, unsent: number) => void): void {
    const { current } = this;
    if (current !== null) visit(current, current.length - Math.max(0, this.currentPos - this.prefixBytes));
    const more = this.#more?.buffers;
    for (let i = 0; more !== undefined && i < more.length; i++) visit(more.at(i), more.at(i).length);
  }

  /** Marks the response as complete. */
  protected finish(): void {
    if (this.finished) return;
    this.finished = true;
    this.connection.makeReady(this);
  }

  /** Bytes that the handler has passed and that were not sent. */
  protected get unsentBytes(): number {
    return this.pendingBytes;
  }

  /** Whether the stream holds one chunk at a time, which is all that its handler has reserved memory for. */
  get #queuesLittle(): boolean {
    return this.isPaced || this.isChunkedResponse || this.#clientReader?.isReserved === true;
  }

  /** Whether the handler may continue to send; if not, `onDrain` follows. */
  protected hasRoom(): boolean {
    if (this.unsentBytes <= (this.#queuesLittle ? TRUNCATED_BYTES : this.connection.streamRoom)) return true;
    this.isFull = true;
    return false;
  }

  /** Whether a full stream has sent enough for its handler to continue. That is always so once it has sent everything. */
  get hasDrained(): boolean {
    return this.unsentBytes <= (this.#queuesLittle ? 0 : this.connection.streamRoom / 4);
  }

  /** Gives back bytes that `onBytes` reported as unread. */
  protected release(bytes: number): void {
    this.unread -= bytes;
    this.connection.bytes.unread -= bytes;
    this.connection.credit(this, bytes);
    this.connection.renewWindow();
  }

  /** Ends the stream at once, without a response. */
  protected abort(code: ErrorCode = ErrorCode.CANCEL): void {
    if (!this.closed) this.connection.resetStream(this.id, code);
  }

  /** Called by the connection: drops everything queued. */
  dispose(): void {
    this.closed = true;
    this.finished = true;
    this.countPending(-this.pendingBytes);
    this.current = null;
    this.#more = null;
    this.connection.bytes.unread -= this.unread;
    this.unread = 0;
  }
}
