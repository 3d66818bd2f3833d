/**
 * Server side of SPDY/3.1 as Kubernetes clients use it: they open streams, both sides write. Only the transport has
 * flow control. Source: SPDY protocol draft 3.1.
 */
import { Duplex } from 'node:stream';
import type { ControlFrame, DataPiece } from './frames.js';
import {
  controlFrame,
  dataFrame,
  FLAG_FIN,
  FrameReader,
  GOAWAY,
  PING,
  RST_STREAM,
  SpdyError,
  SYN_REPLY,
  SYN_STREAM,
  uint32,
} from './frames.js';
import { EmptyBlockWriter, HeaderBlockReader } from './header-blocks.js';

/** Maximum of open streams; a forwarded connection has two. */
const STREAMS_MAX = 2000;
/** Unread bytes of a stream at which the whole connection is paused. */
const BEHIND_BYTES = 256 * 1024;
const DATA_BYTES_MAX = 1024 * 1024;
const EMPTY = Buffer.alloc(0);
const BEAT_MS = 1000;
/** Ping ids of servers are even. */
const OUR_PING = 2;

/** Status codes of RST_STREAM. */
const REFUSED_STREAM = 3;
const CANCEL = 5;

export class SpdyConnection {
  readonly #transport: Duplex;
  readonly #onStream: (stream: SpdyStream) => void;
  readonly #headers = new HeaderBlockReader();
  readonly #replies = new EmptyBlockWriter();
  readonly #streams = new Map<number, SpdyStream>();
  #newest = 0;

  constructor(transport: Duplex, onStream: (stream: SpdyStream) => void) {
    this.#transport = transport;
    this.#onStream = onStream;
  }

  /** Resolves when the client has ended the connection. @throws SpdyError, or an error of the transport */
  async run(): Promise<void> {
    const reader = new FrameReader();
    // The loop below may be waiting for a reader of a stream.
    this.#transport.once('close', () => this.#end());
    try {
      for await (const chunk of this.#transport) {
        for (const frame of reader.read(chunk as Buffer)) {
          if ('type' in frame) await this.#control(frame);
          else await this.#data(frame);
        }
      }
    } finally {
      this.#headers.close();
      this.#end();
    }
  }

  #end(): void {
    for (const stream of [...this.#streams.values()]) stream.destroy();
  }

  /** Sends a response and waits while too many are unread, for clients that send requests but do not read. */
  async #answer(frame: Buffer): Promise<void> {
    this.write(frame);
    if (this.#transport.destroyed || this.#transport.writableLength < BEHIND_BYTES) return;
    await new Promise<void>((resolve) => {
      const go = (): void => {
        this.#transport.off('drain', go).off('close', go);
        resolve();
      };
      this.#transport.once('drain', go).once('close', go);
    });
  }

  write(frame: Buffer, done?: (err?: Error | null) => void): void {
    if (this.#transport.writable) this.#transport.write(frame, done);
    else done?.(new Error('the connection has ended'));
  }

  /** Removes a stream that has ended or was reset. */
  forget(id: number): void {
    this.#streams.delete(id);
  }

  async #control({ type, flags, body }: ControlFrame): Promise<void> {
    switch (type) {
      case SYN_STREAM:
        return await this.#open(flags, body);
      case RST_STREAM:
        if (body.length < 8) throw new SpdyError('a reset without a stream');
        this.#streams.get(body.readUInt32BE(0))?.reset();
        return;
      case PING:
        // Even ids are responses to our own pings.
        if (body.length === 4 && body.readUInt32BE(0) % 2 === 1) await this.#answer(controlFrame(PING, 0, body));
        return;
      case GOAWAY:
        // The client opens no new streams; existing ones continue.
        return;
      default:
      // Settings, priorities and windows have no effect here. Unknown frames must be ignored.
    }
  }

  async #open(flags: number, body: Buffer): Promise<void> {
    if (body.length < 10) throw new SpdyError('a stream without headers');
    const id = body.readUInt32BE(0);
    // Headers of refused streams must be read too: all blocks share one compressed stream.
    const headers = await this.#headers.read(body.subarray(10));
    if (id % 2 === 0 || id <= this.#newest || id > 0x7fffffff) throw new SpdyError(`stream ${id} is out of order`);
    this.#newest = id;
    if (this.#streams.size >= STREAMS_MAX) {
      return await this.#answer(controlFrame(RST_STREAM, 0, uint32(id, REFUSED_STREAM)));
    }
    const stream = new SpdyStream(id, headers, this);
    this.#streams.set(id, stream);
    await this.#answer(controlFrame(SYN_REPLY, 0, uint32(id), this.#replies.next()));
    if ((flags & FLAG_FIN) !== 0) void stream.deliver(EMPTY, true);
    this.#onStream(stream);
  }

  async #data({ stream, bytes, fin }: DataPiece): Promise<void> {
    // Data for a stream that has ended is dropped.
    const room = this.#streams.get(stream)?.deliver(bytes, fin);
    if (room === undefined) return;
    // Nothing is read meanwhile, not even the end of the connection. Only a write detects that the client has left.
    const timer = setInterval(() => this.write(controlFrame(PING, 0, uint32(OUR_PING))), BEAT_MS);
    await room;
    clearInterval(timer);
  }
}

export class SpdyStream extends Duplex {
  readonly headers: ReadonlyMap<string, string>;
  readonly #id: number;
  readonly #connection: SpdyConnection;
  #room: (() => void) | null = null;
  #over = false;
  #reset = false;

  constructor(id: number, headers: ReadonlyMap<string, string>, connection: SpdyConnection) {
    super({ readableHighWaterMark: BEHIND_BYTES });
    this.#id = id;
    this.headers = headers;
    this.#connection = connection;
    // Clients may leave during a write. The writer sees `close`.
    this.on('error', () => {});
  }

  /** @returns undefined if there is room, otherwise a promise that resolves when there is */
  deliver(bytes: Buffer, fin: boolean): Promise<void> | undefined {
    if (this.destroyed || this.#over) return undefined;
    this.#over = fin;
    const isFull = bytes.length > 0 && !this.push(bytes);
    if (fin) this.push(null);
    if (fin || !isFull) return undefined;
    return new Promise((resolve) => {
      this.#room = resolve;
    });
  }

  /** Handles the client's RST_STREAM. */
  reset(): void {
    this.#reset = true;
    this.destroy();
  }

  override _read(): void {
    this.#room?.();
    this.#room = null;
  }

  override _write(chunk: Buffer, _: BufferEncoding, done: (err?: Error | null) => void): void {
    for (let at = 0; at < chunk.length; at += DATA_BYTES_MAX) {
      const last = at + DATA_BYTES_MAX >= chunk.length;
      const part = chunk.subarray(at, at + DATA_BYTES_MAX);
      this.#connection.write(dataFrame(this.#id, 0, part), last ? done : undefined);
    }
  }

  override _final(done: (err?: Error | null) => void): void {
    this.#connection.write(dataFrame(this.#id, FLAG_FIN, EMPTY), done);
  }

  override _destroy(err: Error | null, done: (err: Error | null) => void): void {
    this._read();
    const over = this.#reset || (this.readableEnded && this.writableFinished);
    if (!over) this.#connection.write(controlFrame(RST_STREAM, 0, uint32(this.#id, CANCEL)), () => {});
    this.#connection.forget(this.#id);
    done(err);
  }
}
