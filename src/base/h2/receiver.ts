import { ErrorCode as Code } from './error-code.js';
import { Flag, FrameType, PREFACE, uint31 } from './frame.js';
import type { FrameSink } from './frame-reader.js';
import { FrameReader } from './frame-reader.js';
import { HeaderBlock } from './header-block.js';
import type { HpackEncoder } from './hpack/encoder.js';
import { RECEIVED_FRAME_BYTES_MAX, SEND_WINDOW_MAX } from './limits.js';
import type { PingRule } from './ping-rule.js';
import type { RequestsOwner } from './requests.js';
import { Requests } from './requests.js';
import type { Sender } from './sender.js';
import { SETTING_BYTES, SETTINGS_ACK } from './settings.js';
import type { Stream } from './stream.js';

/** Values in SETTINGS, or streams whose windows they change, that cost as much as one control frame. */
const CHANGES_A_FRAME = 64;
/** Smallest free DATA frame on a closed stream, such as the rest of a refused request. Smaller ones count as flood. */
const LATE_BYTES_MIN = 1 << 10;

/** Connection as its frames see it. */
export interface ReceiverOwner extends RequestsOwner {
  readonly isOpen: boolean;
  readonly sender: Sender;
  readonly encoder: HpackEncoder;
  readonly pings: PingRule;
  /** Bytes that the client may still send on this connection. */
  recvWindow: number;
  /** Writes at the end of this turn. */
  schedule(): void;
  /** Gives body bytes back to the connection at once, so that one unread stream does not stop the others. */
  creditConnection(bytes: number): void;
  /** Called on RST_STREAM from the client. */
  streamCancelled(stream: Stream): void;
  settingsAcked(): void;
  pingAcked(opaque: Buffer): void;
}

/**
 * Rules for a client's frames (RFC 9113 sections 5 and 6). Clients are written against the servers of Go, which tolerate more than
 * the RFC. So a frame ends the connection only if it does so in both of etcd's servers. An ignored frame counts against the flood limit.
 */
export class Receiver implements FrameSink {
  readonly #connection: ReceiverOwner;
  readonly #reader = new FrameReader(this, RECEIVED_FRAME_BYTES_MAX);
  readonly #block = new HeaderBlock();
  readonly #requests: Requests;
  /** Bytes of the preface received so far. */
  #prefaceBytes = 0;
  #settingsSeen = false;

  constructor(connection: ReceiverOwner) {
    this.#connection = connection;
    this.#requests = new Requests(connection);
  }

  /** Whether a header block or the start of the connection is incomplete. */
  get isHeaderUnfinished(): boolean {
    return this.#block.isOpen || !this.#settingsSeen;
  }

  /** Memory of the frame that is incomplete. */
  get partialFrameBytes(): number {
    return this.#reader.partialBytes;
  }

  feed(chunk: Buffer): void {
    let rest = chunk;
    if (this.#prefaceBytes < PREFACE.length) {
      const bytes = Math.min(PREFACE.length - this.#prefaceBytes, chunk.length);
      const wanted = this.#prefaceBytes + bytes;
      if (chunk.compare(PREFACE, this.#prefaceBytes, wanted, 0, bytes) !== 0) {
        return this.#connection.fail(Code.PROTOCOL_ERROR, 'not an HTTP/2 preface');
      }
      this.#prefaceBytes = wanted;
      if (bytes === chunk.length) return;
      rest = chunk.subarray(bytes);
    }
    this.#reader.feed(rest);
  }

  // --- called by the reader ---

  onFrameTooLarge(length: number): void {
    this.#connection.fail(Code.FRAME_SIZE_ERROR, `a frame of ${length} bytes`);
  }

  onFrame(type: number, flags: number, id: number, buf: Buffer, start: number, end: number): boolean {
    if (this.#block.isOpen && type !== FrameType.CONTINUATION) {
      this.#error('a frame within a header block');
    } else if (!this.#settingsSeen && type !== FrameType.SETTINGS) {
      this.#error('the first frame is not SETTINGS');
    } else {
      this.#frame(type, flags, id, buf, start, end);
    }
    return this.#connection.isOpen;
  }

  #frame(type: number, flags: number, id: number, buf: Buffer, start: number, end: number): void {
    switch (type) {
      case FrameType.DATA:
        return this.#onData(flags, id, buf, start, end);
      case FrameType.HEADERS:
        return this.#onHeaders(flags, id, buf, start, end);
      case FrameType.PRIORITY:
        return this.#onPriority(id, end - start);
      case FrameType.RST_STREAM:
        return this.#onReset(id, end - start);
      case FrameType.SETTINGS:
        return this.#onSettings(flags, id, buf, start, end);
      case FrameType.PUSH_PROMISE:
        return this.#connection.idleFrame('PUSH_PROMISE');
      case FrameType.PING:
        return this.#onPing(flags, id, buf, start, end);
      case FrameType.GOAWAY:
        return this.#onGoaway(id, end - start);
      case FrameType.WINDOW_UPDATE:
        return this.#onWindowUpdate(id, buf, start, end);
      case FrameType.CONTINUATION:
        return this.#onContinuation(flags, id, buf, start, end);
      default:
        // Unknown frame types are ignored (section 5.5).
        return this.#connection.idleFrame('unknown');
    }
  }

  #error(text: string): void {
    this.#connection.fail(Code.PROTOCOL_ERROR, text);
  }

  #sizeError(text: string): void {
    this.#connection.fail(Code.FRAME_SIZE_ERROR, text);
  }

  // --- DATA, section 6.1 ---

  #onData(flags: number, id: number, buf: Buffer, start: number, end: number): void {
    const connection = this.#connection;
    if (id === 0) return this.#error('DATA on stream 0');
    let from = start;
    let to = end;
    if ((flags & Flag.PADDED) !== 0) {
      if (start === end) return this.#sizeError('DATA without its pad length');
      from = start + 1;
      to = end - buf[start]!;
      if (to < from) return this.#error('padding longer than the frame');
    }
    // Padding counts as data (section 6.9.1).
    const bytes = end - start;
    const stream = connection.streams.get(id);
    if (bytes > connection.recvWindow) {
      if (stream !== undefined) connection.resetStream(id, Code.FLOW_CONTROL_ERROR);
      return connection.idleFrame('excess DATA');
    }
    connection.recvWindow -= bytes;
    const endStream = (flags & Flag.END_STREAM) !== 0;
    if (from === to && !endStream) this.#connection.idleFrame('empty DATA');
    if (stream === undefined || stream.remoteEnded) {
      if (stream === undefined) this.#lateData(bytes);
      else connection.resetStream(id, Code.STREAM_CLOSED);
      return connection.creditConnection(bytes);
    }
    if (bytes > stream.recvWindow) {
      connection.resetStream(id, Code.FLOW_CONTROL_ERROR);
      return connection.creditConnection(bytes);
    }
    stream.recvWindow -= bytes;
    stream.received += to - from;
    const { contentLength } = stream.head;
    if (contentLength >= 0 && (stream.received > contentLength || (endStream && stream.received < contentLength))) {
      connection.resetStream(id, Code.PROTOCOL_ERROR);
      return connection.creditConnection(bytes);
    }
    // Set before the bytes are delivered, since their handler may answer at once.
    if (endStream) stream.remoteEnded = true;
    const unread = from < to ? stream.onBytes(buf, from, to) : 0;
    if (!stream.closed) {
      stream.unread += unread;
      connection.bytes.unread += unread;
      connection.credit(stream, bytes - unread);
      if (endStream) stream.onRemoteEnd();
    }
    connection.creditConnection(bytes);
  }

  /** Ignores DATA on a stream that is not open. gRPC for Java sends the request of a cancelled call after its RST_STREAM. */
  #lateData(bytes: number): void {
    const connection = this.#connection;
    if (bytes >= LATE_BYTES_MIN && bytes <= connection.bytes.late) connection.bytes.late -= bytes;
    else connection.idleFrame('late DATA');
  }

  // --- HEADERS and CONTINUATION, sections 6.2 and 6.10 ---

  #onHeaders(flags: number, id: number, buf: Buffer, start: number, end: number): void {
    if (id === 0) return this.#error('HEADERS on stream 0');
    let from = start;
    let to = end;
    if ((flags & (Flag.PADDED | Flag.PRIORITY)) !== 0) {
      if ((flags & Flag.PADDED) !== 0) {
        if (from >= to) return this.#sizeError('HEADERS without their pad length');
        to -= buf[from++]!;
      }
      if ((flags & Flag.PRIORITY) !== 0) from += 5;
      if (from > end) return this.#sizeError('HEADERS too short');
      if (to < from) return this.#discardBlock(flags, id);
    }
    const endStream = (flags & Flag.END_STREAM) !== 0;
    if ((flags & Flag.END_HEADERS) !== 0) return this.#requests.onBlock(id, endStream, buf, from, to);
    this.#block.begin(id, endStream);
    this.#addToBlock(buf, from, to);
  }

  /** Handles HEADERS whose padding is longer than the frame. Go resets the stream, and decodes nothing of the block. */
  #discardBlock(flags: number, id: number): void {
    this.#connection.resetStream(id, Code.PROTOCOL_ERROR);
    this.#connection.idleFrame('malformed HEADERS');
    if ((flags & Flag.END_HEADERS) === 0) this.#block.begin(id, false, true);
  }

  #onContinuation(flags: number, id: number, buf: Buffer, start: number, end: number): void {
    const block = this.#block;
    if (!block.isOpen || block.streamId !== id) return this.#error('CONTINUATION of nothing');
    this.#addToBlock(buf, start, end);
    if ((flags & Flag.END_HEADERS) === 0 || !this.#connection.isOpen) return;
    const { endStream, isDiscarded } = block;
    const whole = block.finish();
    if (!isDiscarded) this.#requests.onBlock(id, endStream, whole, 0, whole.length);
  }

  #addToBlock(buf: Buffer, start: number, end: number): void {
    const { limits } = this.#connection;
    this.#block.add(buf, start, end);
    if (this.#block.length > limits.headerBlockBytesMax || this.#block.frames > limits.headerFramesMax) {
      this.#connection.fail(Code.ENHANCE_YOUR_CALM, 'a header block that is too large', 'headers');
    }
  }

  // --- other frames ---

  /** Ignores PRIORITY, which is deprecated (section 6.3). */
  #onPriority(id: number, length: number): void {
    if (id === 0) return this.#error('PRIORITY on stream 0');
    if (length !== 5) this.#connection.resetStream(id, Code.FRAME_SIZE_ERROR);
    this.#connection.idleFrame('PRIORITY');
  }

  #onReset(id: number, length: number): void {
    const connection = this.#connection;
    if (id === 0) return this.#error('RST_STREAM on stream 0');
    if (length !== 4) return this.#sizeError('RST_STREAM');
    connection.idleFrame('RST_STREAM');
    // gRPC's C library also resets streams whose HEADERS it never sent.
    const stream = connection.streams.get(id);
    if (stream !== undefined) connection.streamCancelled(stream);
  }

  #onSettings(flags: number, id: number, buf: Buffer, start: number, end: number): void {
    const connection = this.#connection;
    if (id !== 0) return this.#error('SETTINGS on a stream');
    const length = end - start;
    this.#settingsSeen = true;
    if ((flags & Flag.ACK) !== 0) {
      if (length !== 0) return this.#sizeError('SETTINGS ACK with a payload');
      connection.settingsAcked();
      return connection.idleFrame('SETTINGS ACK');
    }
    if (length % SETTING_BYTES !== 0) return this.#sizeError('SETTINGS');
    const changes = length / SETTING_BYTES + connection.streams.size;
    connection.idleFrame('SETTINGS', 1 + Math.floor(changes / CHANGES_A_FRAME));
    const { peer } = connection;
    const windowBefore = peer.windowBytes;
    if (!peer.apply(buf, start, end))
      return connection.fail(Code.FLOW_CONTROL_ERROR, 'an initial window beyond 2^31-1');
    connection.encoder.setTableSizeMax(peer.headerTableBytes);
    if (peer.windowBytes !== windowBefore) this.#moveWindows(peer.windowBytes - windowBefore);
    connection.sender.bytes(SETTINGS_ACK);
    connection.schedule();
  }

  /** Applies a new initial window to open streams, whose windows may become negative (section 6.9.2). */
  #moveWindows(by: number): void {
    for (const stream of this.#connection.streams.values()) {
      stream.sendWindow += by;
      this.#resume(stream);
    }
  }

  #onPing(flags: number, id: number, buf: Buffer, start: number, end: number): void {
    const connection = this.#connection;
    if (id !== 0) return this.#error('PING on a stream');
    if (end - start !== 8) return this.#sizeError('PING');
    if ((flags & Flag.ACK) !== 0) {
      connection.idleFrame('PING ACK');
      return connection.pingAcked(buf.subarray(start, end));
    }
    connection.sender.pingAck(buf, start);
    connection.schedule();
    if (!connection.pings.onPing(connection.clock.now(), connection.streams.size > 0)) {
      return connection.fail(Code.ENHANCE_YOUR_CALM, 'too_many_pings', 'pings');
    }
    connection.idleFrame('PING');
  }

  /** Leaves it to the client to close the connection, as gRPC for Go does. */
  #onGoaway(id: number, length: number): void {
    if (id !== 0) return this.#error('GOAWAY on a stream');
    if (length < 8) return this.#sizeError('GOAWAY');
    this.#connection.idleFrame('GOAWAY');
    this.#requests.isClientLeaving = true;
  }

  #onWindowUpdate(id: number, buf: Buffer, start: number, end: number): void {
    const connection = this.#connection;
    const { sender } = connection;
    if (end - start !== 4) return this.#sizeError('WINDOW_UPDATE');
    const increment = uint31(buf, start);
    if (sender.windowUpdatesDue > 0) sender.windowUpdatesDue--;
    else connection.idleFrame('WINDOW_UPDATE');
    if (id === 0) {
      if (increment === 0) return this.#error('WINDOW_UPDATE by 0');
      if (sender.window + increment > SEND_WINDOW_MAX) {
        return connection.fail(Code.FLOW_CONTROL_ERROR, 'a window far beyond 2^31-1', 'frames');
      }
      sender.window += increment;
      sender.unblock();
      if (sender.hasWork) connection.schedule();
      return;
    }
    const stream = connection.streams.get(id);
    // The frame may have been in flight when the stream was closed (section 5.1).
    if (stream === undefined) return;
    if (increment === 0) return connection.resetStream(id, Code.PROTOCOL_ERROR);
    stream.sendWindow += increment;
    this.#resume(stream);
  }

  #resume(stream: Stream): void {
    if (stream.pendingBytes > 0 && stream.sendWindow > 0) this.#connection.makeReady(stream);
  }
}
