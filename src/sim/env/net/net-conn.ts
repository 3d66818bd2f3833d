import { RingBuffer } from '../../../base/util/collections/ring-buffer.js';
import type { Conn, IoError } from '../../../base/util/interfaces/env.js';
import type { Engine, Incarnation } from '../engine.js';
import type { Line, Sender } from './net-line.js';

/** Network as its connections see it. */
export interface Routes {
  hasRoute(from: string, to: string): boolean;
  isSwamped(from: string, to: string): boolean;
  /** Returns the line in whose queue the data waits. */
  bottleneckOf(from: string, to: string): Line | undefined;
  dropsWrite(from: string, to: string, bytes: number): boolean;
  /** Draws the delay of a chunk, without that of the bottleneck. */
  linkDelayUs(from: string, to: string): number;
  /** Draws the delay of a packet that opens or closes a connection. */
  packetDelayUs(from: string, to: string): number;
  /** Calls `fn` now, or once neither host has vanished. */
  whenPresent(a: string, b: string, fn: () => void): void;
}

/** Pending bytes from which `write` returns false, as in base/env/real-net.ts. */
const HIGH_WATER = 1 << 20;
/** Send buffer of the kernel before a shaped line. Its bytes are not pending, and are sent even after `destroy`. */
const SOCKET_BYTES = 64 << 10;
/** Bytes that the other end has not read, from which no more are sent. */
const WINDOW_BYTES = 4 << 20;

/** End of a connection. */
export class SimConn implements Conn, Sender {
  onOpen: (() => void) | null = null;
  onData: ((chunk: Buffer) => void) | null = null;
  onClose: ((err: IoError | null) => void) | null = null;
  onDrain: (() => void) | null = null;
  onGone: (() => void) | null = null;
  peer: SimConn | null = null;
  closed = false;
  readonly remote: string;
  readonly host: string;
  readonly #net: Routes;
  readonly #engine: Engine;
  readonly #life: Incarnation;
  /** Arrival time of the last chunk. Later chunks must not overtake it or arrive at the same time. */
  #lastAt = 0;
  readonly #unsent = new RingBuffer<Buffer>();
  /** Bytes of the first unsent chunk that are sent already. */
  #offset = 0;
  #unsentBytes = 0;
  #flyingBytes = 0;
  /** Bytes that were sent, and that the other end's process has not read. */
  #unreadBytes = 0;
  /** Bytes still to send after `destroy`, before the other end is told; -1 if it is not closing. */
  #lingerBytes = -1;
  #waitsForDrain = false;
  /** Chunks that arrived while the owner does not read; null while it does. */
  #paused: Buffer[] | null = null;

  constructor(net: Routes, engine: Engine, host: string, life: Incarnation, remote: string) {
    this.#net = net;
    this.#engine = engine;
    this.host = host;
    this.#life = life;
    this.remote = remote;
  }

  get pendingBytes(): number {
    const full = this.peer !== null && this.#net.isSwamped(this.host, this.peer.host);
    return full ? Number.MAX_SAFE_INTEGER : this.#queuedBytes;
  }

  get #line(): Line | undefined {
    return this.peer === null ? undefined : this.#net.bottleneckOf(this.host, this.peer.host);
  }

  get #queuedBytes(): number {
    if (this.#line === undefined) return this.#unsentBytes + this.#flyingBytes;
    return Math.max(0, this.#unsentBytes - SOCKET_BYTES);
  }

  /** Tells the dialer that `far` has accepted. */
  open(far: SimConn): void {
    this.#engine.schedule(this.#net.packetDelayUs(far.host, this.host), () => {
      if (!this.closed) this.#life.run(() => this.onOpen?.());
    });
  }

  write(chunks: Buffer[]): boolean {
    if (this.closed) return false;
    // Copy the chunks: the sender may reuse its buffers.
    const chunk = Buffer.concat(chunks);
    this.#unsent.push(chunk);
    this.#unsentBytes += chunk.length;
    this.send();
    if (this.#queuedBytes < HIGH_WATER) return true;
    this.#waitsForDrain = true;
    return false;
  }

  /** Sends as much as the route, the line and the other end allow. */
  send(): void {
    if (this.#unsent.length === 0) return;
    const line = this.#line;
    if (line !== undefined) return line.offer(this);
    for (let chunk = this.take(WINDOW_BYTES); chunk !== null; chunk = this.take(WINDOW_BYTES)) this.carry(chunk, 0);
  }

  take(bytesMax: number): Buffer | null {
    const chunk = this.#unsent.peek();
    if (chunk === undefined || this.peer === null || this.#unreadBytes >= WINDOW_BYTES) return null;
    if (!this.#net.hasRoute(this.host, this.peer.host)) return null;
    if (this.#net.dropsWrite(this.host, this.peer.host, chunk.length)) return null;
    const whole = this.#offset === 0 && chunk.length <= bytesMax;
    const segment = whole ? chunk : chunk.subarray(this.#offset, Math.min(chunk.length, this.#offset + bytesMax));
    this.#offset += segment.length;
    this.#unsentBytes -= segment.length;
    if (this.#offset === chunk.length) {
      this.#unsent.shift();
      this.#offset = 0;
    }
    return segment;
  }

  carry(segment: Buffer, afterUs: number): void {
    const to = this.peer as SimConn;
    const { now } = this.#engine;
    this.#lastAt = Math.max(now + afterUs + this.#net.linkDelayUs(this.host, to.host), this.#lastAt + 1);
    this.#flyingBytes += segment.length;
    this.#unreadBytes += segment.length;
    this.#engine.schedule(this.#lastAt - now, () => {
      this.#flyingBytes -= segment.length;
      to.#deliver(segment);
      if (this.#waitsForDrain && this.#queuedBytes < HIGH_WATER / 2 && !this.closed) {
        this.#waitsForDrain = false;
        this.#life.run(() => this.onDrain?.());
      }
    });
    if (this.#lingerBytes < 0) return;
    this.#lingerBytes -= segment.length;
    if (this.#lingerBytes <= 0) this.#finish(to);
  }

  #deliver(chunk: Buffer): void {
    if (this.closed) return;
    if (this.#paused !== null) return void this.#paused.push(chunk);
    this.#life.run(() => {
      if (this.closed) return;
      const from = this.peer as SimConn;
      from.#unreadBytes -= chunk.length;
      this.onData?.(chunk);
      from.send();
    });
  }

  pause(): void {
    this.#paused ??= [];
  }

  resume(): void {
    const chunks = this.#paused ?? [];
    this.#paused = null;
    for (const chunk of chunks) this.#engine.schedule(0, () => this.#deliver(chunk));
  }

  destroy(): void {
    if (this.closed) return;
    const far = this.peer;
    const lingers = far !== null && this.#line !== undefined && this.#net.hasRoute(this.host, far.host);
    if (lingers && this.#unsentBytes > 0) {
      this.closed = true;
      this.#lingerBytes = Math.min(this.#unsentBytes, SOCKET_BYTES);
    } else if (far === null) this.#end();
    else this.#finish(far);
  }

  /** Closes the other end, after the data that was sent. */
  #finish(far: SimConn): void {
    this.#end();
    const { now } = this.#engine;
    const at = Math.max(now + this.#net.packetDelayUs(this.host, far.host), this.#lastAt + 1);
    this.#engine.schedule(at - now, () => this.#net.whenPresent(this.host, far.host, () => far.#closeWith(null)));
  }

  /** Breaks the connection: both ends get an error. */
  break(code: string): void {
    const far = this.peer;
    this.#closeWith(netError(code, this.remote));
    if (far !== null) far.#closeWith(netError(code, far.remote));
  }

  /** Ends this side without a callback, as its process died. The other end gets an error. */
  die(code: string): void {
    this.#end();
    const far = this.peer;
    if (far === null) return;
    this.#engine.schedule(this.#net.packetDelayUs(this.host, far.host), () =>
      this.#net.whenPresent(this.host, far.host, () => far.#closeWith(netError(code, far.remote))),
    );
  }

  #closeWith(err: IoError | null): void {
    const wasOpen = !this.closed;
    this.#end();
    if (wasOpen) this.#life.run(() => this.onClose?.(err));
  }

  #end(): void {
    this.closed = true;
    this.#lingerBytes = -1;
    this.#unsent.clear();
    this.onGone?.();
  }
}

export function netError(code: string, what: string): IoError {
  return Object.assign(new Error(`${code}: ${what}`), { code });
}
