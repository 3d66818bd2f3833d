import type { Socket } from 'node:net';
import { remoteOf } from '../../base/util/addresses.js';
import { ReaderProgress } from '../../base/util/reader-progress.js';

type Done = (err?: Error | null) => void;
type Chunk = { chunk: Buffer | string; encoding: BufferEncoding };

/** The budget as a socket sees it. */
export interface Meter {
  /** Returns the bytes that the socket may hand to the kernel now. */
  roomFor(socket: MeteredSocket): number;
  wrote(bytes: number): void;
  /** Calls `resume` when there may be room again. */
  hold(socket: MeteredSocket): void;
}

/** Time in which the count of a client's recent bytes halves, ms. */
const HALF_LIFE_MS = 3000;
/** A socket has no backlog any more once its writes have passed for so many ms. */
const BACKLOG_ENDS_MS = 100;
/** Bytes that are counted on to keep a client busy whose queue was found empty. */
const HUNGRY_BYTES = 32 << 10;

/**
 * A client's socket whose writes reach the kernel only as far as the budget has room for them. It stands below gRPC, HTTP/1.1
 * and WebSocket alike, which see nothing but a socket that drains slowly.
 */
export class MeteredSocket {
  readonly localPort: number;
  /** Address of the client, as the kernel's table of sockets has it. */
  readonly remote: string;
  /** Bytes that the kernel holds for this socket, at most: those of the last measurement, and all that were written since. */
  queued = 0;
  /** Bytes that the client has taken in the last few seconds. */
  recentBytes = 0;
  readonly #progress = new ReaderProgress();
  #takenBytes = 0;
  /** The last measurement found bytes in the kernel. */
  #wasBusy = false;
  #measuredAt: number;
  /** Time since which the writes are held back again and again, and the last measurement that found one waiting. */
  #backlogSince = 0;
  #waitedAt = Number.NEGATIVE_INFINITY;
  readonly #socket: Socket;
  readonly #tcp: Socket;
  readonly #meter: Meter;
  readonly #writev: (chunks: Chunk[], done: Done) => void;
  /** The rest of a write that waits for room. A stream has one write at a time. */
  #held: { readonly buffers: Buffer[]; readonly done: Done } | null = null;

  /**
   * @param socket the one that is written to
   * @param tcp the same, or the one below its TLS
   */
  constructor(socket: Socket, tcp: Socket, meter: Meter, now: number) {
    this.localPort = socket.localPort ?? 0;
    this.remote = remoteOf(socket).replace(/%[^\]]*/, '');
    this.#socket = socket;
    this.#tcp = tcp;
    this.#meter = meter;
    this.#measuredAt = now;
    const write = socket._write.bind(socket);
    this.#writev = socket._writev!.bind(socket);
    socket._write = (chunk, encoding, done) => {
      if (this.#admits(Buffer.byteLength(chunk, encoding))) write(chunk, encoding, done);
      else this.#writeInParts([{ chunk, encoding }], done);
    };
    socket._writev = (chunks: Chunk[], done) => {
      const bytes = chunks.reduce((sum, { chunk, encoding }) => sum + Buffer.byteLength(chunk, encoding), 0);
      if (this.#admits(bytes)) this.#writev(chunks, done);
      else this.#writeInParts(chunks, done);
    };
    socket.once('close', () => this.#finish(new Error('the connection is closed')));
  }

  get hasStoppedReading(): boolean {
    return this.#progress.hasStopped;
  }

  /** Takes the bytes that the kernel holds for this socket now. */
  measured(queued: number, now: number): void {
    const elapsedMs = now - this.#measuredAt;
    // The queue grows when Node passes on the rest of a write that the kernel had no room for. That is progress too.
    const taken = Math.abs(this.queued - queued);
    this.#takenBytes += taken;
    this.#progress.note({ sentBytes: this.#takenBytes, hasUnsent: this.#wasBusy && queued > 0 }, elapsedMs);
    this.recentBytes = this.recentBytes / 2 ** (elapsedMs / HALF_LIFE_MS) + taken;
    this.queued = queued;
    this.#wasBusy = queued > 0;
    this.#measuredAt = now;
    if (this.#held !== null) this.#waitedAt = now;
  }

  /**
   * Returns the ms for which a held write can wait before its client runs out of bytes, with a margin. The client's speed is
   * not known when a backlog begins, so this is never longer than the backlog has lasted.
   */
  patienceMs(now: number): number {
    if (now - this.#waitedAt > BACKLOG_ENDS_MS) this.#backlogSince = now;
    const backlogMs = now - this.#backlogSince;
    const msPerByte = Math.min(backlogMs, HALF_LIFE_MS) / Math.max(this.recentBytes, 1);
    // A client that has emptied its queue may be far faster than its window has let it be.
    const bytes = this.#wasBusy ? this.queued : Math.min(this.queued, HUNGRY_BYTES);
    return Math.min(backlogMs, (bytes * msPerByte) / 2);
  }

  /** Ends the connection with a reset. After an ordinary close the kernel would keep the unsent bytes for minutes. */
  reset(): void {
    // libuv refuses a reset while it shuts the socket down.
    if (this.#socket.writableEnded) this.#socket.destroy();
    else this.#tcp.resetAndDestroy();
  }

  #admits(bytes: number): boolean {
    if (bytes > this.#meter.roomFor(this)) return false;
    this.#count(bytes);
    return true;
  }

  #count(bytes: number): void {
    this.queued += bytes;
    this.#meter.wrote(bytes);
  }

  #writeInParts(chunks: readonly Chunk[], done: Done): void {
    const buffers = chunks.map(({ chunk, encoding }) =>
      typeof chunk === 'string' ? Buffer.from(chunk, encoding) : chunk,
    );
    this.#held = { buffers, done };
    this.resume();
  }

  /** Writes as much of the held write as there is room for. */
  resume(): void {
    if (this.#held === null) return;
    const { buffers } = this.#held;
    const room = Math.floor(this.#meter.roomFor(this));
    if (room <= 0) return this.#meter.hold(this);
    const part = takeBytes(buffers, room);
    this.#count(part.reduce((sum, { length }) => sum + length, 0));
    this.#writev(
      part.map((chunk) => ({ chunk, encoding: 'buffer' as BufferEncoding })),
      (err) => (err || buffers.length === 0 ? this.#finish(err) : this.resume()),
    );
  }

  #finish(err?: Error | null): void {
    const held = this.#held;
    this.#held = null;
    held?.done(err);
  }
}

/** Removes up to so many bytes from the start of the list, without a copy. */
function takeBytes(buffers: Buffer[], bytes: number): Buffer[] {
  let whole = 0;
  let left = bytes;
  for (const { length } of buffers) {
    if (length > left) break;
    left -= length;
    whole++;
  }
  const taken = buffers.splice(0, whole);
  const [next] = buffers;
  if (next !== undefined && left > 0) {
    taken.push(next.subarray(0, left));
    buffers[0] = next.subarray(left);
  }
  return taken;
}
