import { randomInt } from 'node:crypto';
import type { SendWindow } from '../memory/index.js';
import { putUint32 } from '../util/bytes/uint32.js';
import { RingBuffer } from '../util/collections/ring-buffer.js';
import type { Budget } from './budget.js';
import type { ErrorCode } from './error-code.js';
import { ErrorCode as Code } from './error-code.js';
import { Flag, FRAME_BYTES_DEFAULT, FRAME_HEAD_BYTES, FrameType, putFrameHead, WINDOW_DEFAULT } from './frame.js';
import type { HpackEncoder } from './hpack/encoder.js';
import type { Limits } from './limits.js';
import { CONTROL_FRAMES_PER_CALL, CREDITED_FRAME_BYTES_MIN } from './limits.js';
import type { PingRule } from './ping-rule.js';
import type { PeerSettings } from './settings.js';
import type { WriteSlab } from './slab.js';
import type { Stream } from './stream.js';

/** Body bytes that one connection may write per turn, so that others get their turn too. */
const TURN_BYTES = 256 << 10;
/**
 * Part of the bytes that a connection may have queued up to which its writes grow, if that is more. The turns of a busy member
 * are long, and a watch must be able to send all events of one turn in one write.
 */
const TURN_PART = 1 / 8;
/** The same limit on a slow link, where ping acks and small responses wait until the whole write is sent. */
const THIN_TURN_BYTES = 32 << 10;
/** Body bytes that a stream may send before the next stream's turn. */
const QUANTUM_BYTES = FRAME_BYTES_DEFAULT;
/** Some clients renew the windows of the stream and of the connection after every DATA frame. */
const WINDOW_UPDATES_PER_FRAME = 2;
const CONTROL_BYTES_FIRST = 256;
/** Payload of the pings with which gRPC for Go estimates the bandwidth (bdp_estimator.go). Keepalive has zeros. */
const BANDWIDTH_PROBE = [0x02041010, 0x090e0707] as const;

/** Connection as its outgoing side sees it. */
export interface SenderOwner {
  readonly limits: Limits;
  readonly encoder: HpackEncoder;
  readonly peer: PeerSettings;
  readonly pings: PingRule;
  readonly inFlight: SendWindow;
  /** The client's allowance of control frames, which each response increases. */
  readonly idleFrames: Budget;
  /** Called when a full stream has sent enough for its handler to continue. */
  streamDrained(stream: Stream): void;
  /** Called when END_STREAM was sent. */
  streamEnded(stream: Stream): void;
}

/**
 * Outgoing side of a connection. Control frames collect in a buffer of their own and go first. Streams with data are in
 * a ring and send one quantum per turn, so that a huge response and a tiny one both make progress:
 *
 *   ready     streams with data and an open window
 *   blocked   streams that only wait for the connection's window
 *
 * A stream whose own window is empty is in neither, until its WINDOW_UPDATE arrives.
 */
export class Sender {
  readonly #connection: SenderOwner;
  #control: Buffer = Buffer.allocUnsafe(CONTROL_BYTES_FIRST);
  #controlEnd = 0;
  /** Part of #controlEnd for ping acks, which do not request a write by themselves. */
  #pingBytes = 0;
  /** Part of these for pings that only measure bandwidth. */
  #probeBytes = 0;
  readonly #ready = new RingBuffer<Stream>(16);
  readonly #blocked = new RingBuffer<Stream>(4);
  /** Body bytes that the client accepts on this connection; never negative. */
  window = WINDOW_DEFAULT;
  /** The last DATA frame was part of a body for which the client's window matters. */
  isLastLarge = false;
  /** WINDOW_UPDATE frames that cost the client nothing. A burst of small messages may call for more than `idleFrames` can hold. */
  windowUpdatesDue = 0;
  /** Body bytes of the next write. */
  #turnBytes = TURN_BYTES;
  /** The pings that probe for `inFlight` and are not answered yet, oldest first, each with the bytes before it. */
  #probes: { readonly token: number; readonly offset: number }[] = [];

  constructor(connection: SenderOwner) {
    this.#connection = connection;
  }

  /** Bytes of control frames not written yet. */
  get controlBytes(): number {
    return this.#controlEnd;
  }

  /** Whether there is something to write at once. */
  get hasWork(): boolean {
    return this.#controlEnd > this.#pingBytes || (this.#ready.length > 0 && this.#connection.inFlight.room > 0);
  }

  // --- control frames ---

  bytes(frame: Buffer): void {
    this.#roomFor(frame.length);
    this.#controlEnd += frame.copy(this.#control, this.#controlEnd);
  }

  pingAck(buf: Buffer, start: number): void {
    const at = this.#head(8, FrameType.PING, Flag.ACK, 0);
    buf.copy(this.#control, at, start, start + 8);
    this.#controlEnd = at + 8;
    this.#pingBytes += FRAME_HEAD_BYTES + 8;
    if (buf.readInt32BE(start) === BANDWIDTH_PROBE[0] && buf.readInt32BE(start + 4) === BANDWIDTH_PROBE[1]) {
      this.#probeBytes += FRAME_HEAD_BYTES + 8;
    }
  }

  /** Whether all queued control frames answer bandwidth measurements, not keepalive pings. */
  get onlyProbes(): boolean {
    return this.#controlEnd === this.#probeBytes;
  }

  ping(opaque: Buffer): void {
    const at = this.#head(8, FrameType.PING, 0, 0);
    this.#controlEnd = at + opaque.copy(this.#control, at, 0, 8);
  }

  reset(streamId: number, code: ErrorCode): void {
    const at = this.#head(4, FrameType.RST_STREAM, 0, streamId);
    this.#controlEnd = putUint32(this.#control, at, code);
  }

  windowUpdate(streamId: number, increment: number): void {
    const at = this.#head(4, FrameType.WINDOW_UPDATE, 0, streamId);
    this.#controlEnd = putUint32(this.#control, at, increment);
  }

  goaway(lastId: number, code: ErrorCode, text: string): void {
    let at = this.#head(8 + text.length, FrameType.GOAWAY, 0, 0);
    at = putUint32(this.#control, at, lastId);
    at = putUint32(this.#control, at, code);
    this.#controlEnd = at + this.#control.write(text, at, 'latin1');
  }

  /** Begins a frame. It may replace `#control`, so read that field only afterwards. */
  #head(length: number, type: number, flags: number, streamId: number): number {
    this.#roomFor(FRAME_HEAD_BYTES + length);
    return putFrameHead(this.#control, this.#controlEnd, length, type, flags, streamId);
  }

  #roomFor(bytes: number): void {
    const need = this.#controlEnd + bytes;
    if (need <= this.#control.length) return;
    const larger = Buffer.allocUnsafe(need * 2);
    this.#control.copy(larger, 0, 0, this.#controlEnd);
    this.#control = larger;
  }

  // --- streams ---

  /** Queues a stream that has something to send. */
  enter(stream: Stream): void {
    if (stream.isQueued || stream.closed) return;
    stream.isQueued = true;
    this.#ready.push(stream);
  }

  /** Queues the streams that waited for the connection's window, after it has grown. */
  unblock(): void {
    for (let stream = this.#blocked.shift(); stream !== undefined; stream = this.#blocked.shift()) {
      this.#ready.push(stream);
    }
  }

  /** Drops everything except control frames. */
  clear(): void {
    this.#ready.clear();
    this.#blocked.clear();
  }

  /** Adds the control frames to the write. */
  gatherControl(slab: WriteSlab): void {
    if (this.#controlEnd === 0) return;
    slab.put(this.#control, 0, this.#controlEnd);
    this.#controlEnd = 0;
    this.#pingBytes = 0;
    this.#probeBytes = 0;
    // Large payloads are written from this buffer without a copy, so it must not be reused before they are sent.
    if (this.#control.length > CONTROL_BYTES_FIRST) this.#control = Buffer.allocUnsafe(CONTROL_BYTES_FIRST);
  }

  /** Called when a write took long. Writes start small again, and double as long as the socket takes them quickly. */
  slowDown(): void {
    this.#turnBytes = THIN_TURN_BYTES;
  }

  /** Adds what streams may send in this turn. @returns the bytes that it has added */
  gather(slab: WriteSlab): number {
    if (this.#ready.length === 0) return 0;
    const { inFlight, limits, pings } = this.#connection;
    pings.forgive();
    const start = slab.bytes;
    const bytesMax = start + Math.min(this.#turnBytes, inFlight.room);
    const largest = Math.max(TURN_BYTES, limits.connectionPendingBytesMax * TURN_PART);
    this.#turnBytes = Math.min(2 * this.#turnBytes, largest);
    while (slab.bytes < bytesMax) {
      const stream = this.#ready.shift();
      if (stream === undefined) break;
      if (stream.closed) stream.isQueued = false;
      else this.#write(slab, stream);
    }
    const bytes = slab.bytes - start;
    if (inFlight.wrote(bytes)) this.#probe(slab, inFlight.writtenBytes);
    return bytes;
  }

  /** The ack of a ping shows that the client has read all before it. The token is random, so that it cannot be guessed. */
  #probe(slab: WriteSlab, offset: number): void {
    const token = randomInt(2 ** 30);
    this.#probes.push({ token, offset });
    slab.ensure(FRAME_HEAD_BYTES + 8);
    const at = putFrameHead(slab.buf, slab.pos, 8, FrameType.PING, 0, 0);
    slab.pos = putUint32(slab.buf, putUint32(slab.buf, at, token), 0);
  }

  probeAcked(opaque: Buffer): void {
    const at = this.#probes.findIndex(({ token }) => token === opaque.readUInt32BE(0));
    if (at < 0) return;
    this.#connection.inFlight.acknowledge(this.#probes[at]!.offset);
    this.#probes = this.#probes.slice(at + 1);
  }

  /** Lets one stream send its quantum. */
  #write(slab: WriteSlab, stream: Stream): void {
    const { encoder, peer } = this.#connection;
    if (!stream.headSent) {
      stream.headSent = true;
      if (stream.finished && stream.pendingBytes === 0) {
        this.#block(slab, stream, stream.responseBlock(encoder, true), true);
        return this.#ended(slab, stream);
      }
      this.#block(slab, stream, stream.responseBlock(encoder, false), false);
    }
    if (stream.pendingBytes > 0) {
      const allowed = Math.min(stream.sendWindow, this.window, QUANTUM_BYTES, peer.frameBytes);
      if (allowed <= 0) return this.#wait(stream);
      if (this.#data(slab, stream, allowed)) return this.#ended(slab, stream);
      if (stream.pendingBytes > 0) {
        if (stream.sendWindow > 0 && this.window > 0) this.#ready.push(stream);
        else this.#wait(stream);
        return;
      }
    }
    if (!stream.finished) {
      stream.isQueued = false;
      return;
    }
    const trailers = stream.trailerBlock(encoder);
    if (trailers === null) this.#emptyEnd(slab, stream);
    else this.#block(slab, stream, trailers, true);
    this.#ended(slab, stream);
  }

  #wait(stream: Stream): void {
    if (stream.sendWindow > 0) this.#blocked.push(stream);
    else stream.isQueued = false;
  }

  /**
   * Writes DATA frames with up to `allowed` bytes in all. As in etcd, each message begins a frame, since some clients take only one
   * message from a frame. @returns whether the last frame ends the stream
   */
  #data(slab: WriteSlab, stream: Stream, allowed: number): boolean {
    const { pendingBytes } = stream;
    const isLarge = stream.isPaced || stream.current!.length > QUANTUM_BYTES || pendingBytes > QUANTUM_BYTES;
    let sent = 0;
    let ends = false;
    while (sent < pendingBytes) {
      const length = stream.nextFrameBytes(allowed);
      // A message that does not fit waits for the next quantum, so that it is not split without need.
      if (sent + length > allowed) break;
      if (sent > 0) this.windowUpdatesDue += WINDOW_UPDATES_PER_FRAME;
      sent += length;
      ends = stream.finished && sent === pendingBytes && stream.trailerBlockIsNone;
      this.#frame(slab, stream, length, ends);
    }
    stream.countPending(-sent);
    stream.sentBytes += sent;
    stream.sendWindow -= sent;
    this.window -= sent;
    if (stream.isFull && stream.hasDrained) this.#connection.streamDrained(stream);
    this.isLastLarge = isLarge;
    if (stream.pendingBytes === 0) stream.answered = true;
    if (stream.pendingBytes === 0 || allowed >= CREDITED_FRAME_BYTES_MIN)
      this.#connection.idleFrames.give(CONTROL_FRAMES_PER_CALL);
    return ends;
  }

  /** Writes a DATA frame of `length` bytes from all the queued buffers needed. */
  #frame(slab: WriteSlab, stream: Stream, length: number, ends: boolean): void {
    const { prefixBytes } = stream;
    slab.ensure(FRAME_HEAD_BYTES + prefixBytes);
    slab.pos = putFrameHead(slab.buf, slab.pos, length, FrameType.DATA, ends ? Flag.END_STREAM : 0, stream.id);
    let rest = length;
    while (rest > 0) {
      const current = stream.current!;
      let pos = stream.currentPos;
      if (pos < prefixBytes) {
        // A frame may end within a message head.
        const head = Math.min(prefixBytes - pos, rest);
        slab.ensure(prefixBytes);
        for (const stop = pos + head; pos < stop; pos++) slab.buf[slab.pos++] = prefixByte(stream, current.length, pos);
        rest -= head;
      }
      const from = pos - prefixBytes;
      const taken = Math.min(current.length - from, rest);
      if (pos >= prefixBytes && taken > 0) {
        slab.put(current, from, from + taken);
        rest -= taken;
        pos += taken;
      }
      if (pos === current.length + prefixBytes) stream.advance();
      else stream.currentPos = pos;
    }
  }

  #emptyEnd(slab: WriteSlab, stream: Stream): void {
    slab.ensure(FRAME_HEAD_BYTES);
    slab.pos = putFrameHead(slab.buf, slab.pos, 0, FrameType.DATA, Flag.END_STREAM, stream.id);
  }

  /** Writes a header block, split by the client's maximum frame size. */
  #block(slab: WriteSlab, stream: Stream, block: Buffer, ends: boolean): void {
    const { frameBytes } = this.#connection.peer;
    let from = 0;
    do {
      const to = Math.min(from + frameBytes, block.length);
      const first = from === 0;
      const flags = (to === block.length ? Flag.END_HEADERS : 0) | (first && ends ? Flag.END_STREAM : 0);
      slab.ensure(FRAME_HEAD_BYTES);
      const type = first ? FrameType.HEADERS : FrameType.CONTINUATION;
      slab.pos = putFrameHead(slab.buf, slab.pos, to - from, type, flags, stream.id);
      slab.put(block, from, to);
      from = to;
    } while (from < block.length);
  }

  /** END_STREAM was sent. If the client has not ended its side, it is told to stop (RFC 9113 section 8.1). */
  #ended(slab: WriteSlab, stream: Stream): void {
    stream.isQueued = false;
    if (!stream.remoteEnded) {
      slab.ensure(FRAME_HEAD_BYTES + 4);
      const at = putFrameHead(slab.buf, slab.pos, 4, FrameType.RST_STREAM, 0, stream.id);
      slab.pos = putUint32(slab.buf, at, Code.NO_ERROR);
    }
    this.#connection.streamEnded(stream);
  }
}

/** Byte at position `at` of a message head. */
function prefixByte(stream: Stream, length: number, at: number): number {
  return at === 0 ? stream.prefixFlag : length >>> ((4 - at) * 8);
}
