import type { Socket } from 'node:net';
import { connect, isIP } from 'node:net';
import { unescape as percentDecode } from 'node:querystring';
import type { ConnectionOptions } from 'node:tls';
import { clientSettings, frame, HeaderBlocks, windowUpdate } from '../../base/h2/client-frames.js';
import { Flag, FRAME_HEAD_BYTES, FrameType, PREFACE, putFrameHead } from '../../base/h2/frame.js';
import { HpackDecoder } from '../../base/h2/hpack/decoder.js';
import type { Field } from '../../base/h2/hpack/field.js';
import { trustIn } from '../../base/pki/authorities.js';
import { connectTls } from '../../base/pki/x509/connect.js';

/** A request in flight. `failed` is set if it has ended with an error, or without a message. */
export interface Call {
  /** Free for the caller, e.g. when it was due. */
  at: number;
  tag: number;
  gotData: boolean;
  failed: boolean;
  /** For streams that stay open: gets each chunk of DATA, `buf` from `from` to `to`, until it returns. */
  onData: ((buf: Buffer, from: number, to: number) => void) | null;
}

export interface CallError {
  /** gRPC's status code; null if the call has ended without one. */
  readonly code: number | null;
  readonly message: string;
}

const HEADER_TABLE_BYTES = 4096;
const READ_BYTES = 1 << 16;
const RECEIVE_WINDOW = 0x40000000;
/** The smallest SETTINGS_MAX_FRAME_SIZE. */
const FRAME_BYTES_MAX = 16_384;
const INITIAL_WINDOW = 65_535;
const INITIAL_WINDOW_SIZE = 4;

export interface LoadAccess {
  readonly tls?: ConnectionOptions | undefined;
  readonly token?: string | undefined;
}

/** Rest of a message that waits for a window. */
interface Unsent {
  rest: Buffer;
  window: number;
  readonly end: boolean;
}

/** An HTTP/2 connection of the load: calls go out in one write a turn, and the messages of answers are not decoded. */
export class LoadConnection {
  /** Called when a call has ended. */
  onEnd: (call: Call, error: CallError | null) => void = () => {};
  /** The server's first SETTINGS show that it has accepted the connection. */
  onSettings: () => void = () => {};
  /** The server takes no more calls, but may still answer those in flight. */
  onGoAway: (reason: string) => void = (reason) => this.onError(new Error(`GOAWAY: ${reason}`));
  onError: (err: Error) => void = (err) => {
    throw err;
  };
  readonly #socket: Socket;
  readonly #blocks: HeaderBlocks;
  readonly #shortBlocks = new Map<string, Buffer>();
  readonly #calls = new Map<number, Call>();
  readonly #decoder = new HpackDecoder(HEADER_TABLE_BYTES);
  #nextStream = 1;
  #out = Buffer.allocUnsafe(1 << 16);
  #outLength = 0;
  #flushScheduled = false;
  /** Buffer for all reads. An incomplete frame stays at its beginning. */
  readonly #in = Buffer.allocUnsafeSlow(2 * READ_BYTES);
  #left = 0;
  #sendWindow = INITIAL_WINDOW;
  #streamWindow = INITIAL_WINDOW;
  /** By stream, oldest first. */
  readonly #unsent = new Map<number, Unsent>();
  #received = 0;
  #closing = false;

  constructor(host: string, port: number, { tls, token }: LoadAccess = {}) {
    this.#blocks = new HeaderBlocks(`${isIP(host) === 6 ? `[${host}]` : host}:${port}`, tls !== undefined, token);
    const onread = {
      buffer: () => this.#in.subarray(this.#left),
      callback: (bytes: number) => {
        this.#read(this.#left + bytes);
        return true;
      },
    };
    const to = { host, port, onread };
    this.#socket =
      tls === undefined
        ? connect(to)
        : connectTls(
            { ...tls, ...to, ALPNProtocols: ['h2'] },
            trustIn(tls.ca === undefined ? undefined : Buffer.from(String(tls.ca))),
          );
    this.#socket.setNoDelay(true);
    this.#socket.on('error', (err) => this.#closing || this.onError(err));
    this.#socket.on('close', () => this.#closing || this.onError(new Error('the server closed the connection')));
    this.#append(PREFACE);
    this.#append(clientSettings());
    this.#append(windowUpdate(0, RECEIVE_WINDOW));
  }

  get inFlight(): number {
    return this.#calls.size;
  }

  /**
   * Sends one message on a new stream. @param end half-closes: a unary call
   * @param message with its gRPC prefix; not kept
   * @returns the stream's id
   */
  call(path: string, message: Buffer, call: Call, end = true): number {
    const stream = this.#open(path, call);
    const sent = this.#data(stream, message, this.#unsent.size > 0 ? 0 : this.#streamWindow, end);
    if (sent === message.length) return stream;
    this.#unsent.set(stream, { rest: Buffer.from(message.subarray(sent)), window: this.#streamWindow - sent, end });
    this.#sendMore();
    return stream;
  }

  /** Gives a stream's window back the bytes that have been read from it. Only a stream of 2 GiB or more needs this. */
  widen(stream: number, bytes: number): void {
    this.#append(windowUpdate(stream, bytes));
  }

  close(): void {
    this.#closing = true;
    this.#socket.destroy();
  }

  /** Closes the connection, and fails the calls in flight. */
  abort(message: string): void {
    this.close();
    for (const [stream, call] of this.#calls) this.#end(stream, call, { code: null, message });
  }

  /** Sends the headers of a new stream. @returns its id */
  #open(path: string, call: Call): number {
    const stream = this.#nextStream;
    this.#nextStream += 2;
    this.#calls.set(stream, call);
    let block = this.#shortBlocks.get(path);
    if (!block) {
      const short = this.#blocks.settled(path);
      block = this.#blocks.block(path);
      // Every new entry shifts the indices of all others.
      if (short) this.#shortBlocks.set(path, block);
      else this.#shortBlocks.clear();
    }
    const at = this.#reserve(FRAME_HEAD_BYTES + block.length);
    putFrameHead(this.#out, at, block.length, FrameType.HEADERS, Flag.END_HEADERS, stream);
    block.copy(this.#out, at + FRAME_HEAD_BYTES);
    return stream;
  }

  /** Sends as much of a message as the windows allow. @returns the bytes sent */
  #data(stream: number, message: Buffer, window: number, end: boolean): number {
    const bytes = Math.max(0, Math.min(message.length, window, this.#sendWindow));
    for (let from = 0; from < bytes; from += FRAME_BYTES_MAX) {
      const to = Math.min(bytes, from + FRAME_BYTES_MAX);
      const at = this.#reserve(FRAME_HEAD_BYTES + to - from);
      putFrameHead(
        this.#out,
        at,
        to - from,
        FrameType.DATA,
        end && to === message.length ? Flag.END_STREAM : 0,
        stream,
      );
      message.copy(this.#out, at + FRAME_HEAD_BYTES, from, to);
    }
    this.#sendWindow -= bytes;
    return bytes;
  }

  #sendMore(): void {
    for (const [stream, unsent] of this.#unsent) {
      if (this.#sendWindow <= 0) return;
      const sent = this.#data(stream, unsent.rest, unsent.window, unsent.end);
      unsent.window -= sent;
      unsent.rest = unsent.rest.subarray(sent);
      if (unsent.rest.length === 0) this.#unsent.delete(stream);
    }
  }

  #append(bytes: Buffer): void {
    const at = this.#reserve(bytes.length);
    bytes.copy(this.#out, at);
  }

  #reserve(length: number): number {
    const at = this.#outLength;
    this.#outLength += length;
    if (this.#outLength > this.#out.length) {
      const larger = Buffer.allocUnsafe(Math.max(this.#out.length * 2, this.#outLength));
      this.#out.copy(larger, 0, 0, at);
      this.#out = larger;
    }
    if (!this.#flushScheduled) {
      this.#flushScheduled = true;
      setImmediate(() => this.#flush());
    }
    return at;
  }

  #flush(): void {
    this.#flushScheduled = false;
    if (this.#closing || this.#outLength === 0) return;
    this.#socket.write(Buffer.from(this.#out.subarray(0, this.#outLength)));
    this.#outLength = 0;
  }

  #read(end: number): void {
    const buf = this.#in;
    let at = 0;
    while (end - at >= FRAME_HEAD_BYTES) {
      const length = (buf[at]! << 16) | (buf[at + 1]! << 8) | buf[at + 2]!;
      const body = at + FRAME_HEAD_BYTES;
      if (end < body + length) break;
      const stream = buf.readUInt32BE(at + 5) & 0x7fffffff;
      this.#frame(buf[at + 3]!, buf[at + 4]!, stream, buf, body, length);
      at = body + length;
    }
    if (at < end) buf.copyWithin(0, at, end);
    this.#left = end - at;
  }

  #frame(type: number, flags: number, stream: number, buf: Buffer, body: number, length: number): void {
    switch (type) {
      case FrameType.DATA: {
        this.#received += length;
        if (this.#received > RECEIVE_WINDOW / 4) {
          this.#append(windowUpdate(0, this.#received));
          this.#received = 0;
        }
        const call = this.#calls.get(stream);
        if (!call) return;
        call.gotData = true;
        call.onData?.(buf, body, body + length);
        if (flags & Flag.END_STREAM) this.#end(stream, call, errorOf([], call));
        return;
      }
      case FrameType.HEADERS: {
        const fields: Field[] = [];
        // gRPC servers neither pad their few headers nor split them into several frames.
        if (!(flags & Flag.END_HEADERS) || this.#decoder.decode(buf, body, body + length, fields, READ_BYTES) < 0) {
          this.onError(new Error('the server sent headers that cannot be decoded'));
          return;
        }
        const call = this.#calls.get(stream);
        if (call && flags & Flag.END_STREAM) this.#end(stream, call, errorOf(fields, call));
        return;
      }
      case FrameType.RST_STREAM: {
        const call = this.#calls.get(stream);
        if (call) this.#end(stream, call, { code: null, message: `stream reset with code ${buf.readUInt32BE(body)}` });
        return;
      }
      case FrameType.SETTINGS:
        if (!(flags & Flag.ACK)) this.#settings(buf.subarray(body, body + length));
        return;
      case FrameType.PING:
        if (!(flags & Flag.ACK))
          this.#append(frame(FrameType.PING, Flag.ACK, 0, Buffer.from(buf.subarray(body, body + length))));
        return;
      case FrameType.WINDOW_UPDATE:
        this.#opened(stream, buf.readUInt32BE(body));
        return;
      case FrameType.GOAWAY:
        this.onGoAway(buf.toString('latin1', body + 8, body + length));
        return;
    }
  }

  #settings(payload: Buffer): void {
    for (let at = 0; at < payload.length; at += 6) {
      if (payload.readUInt16BE(at) !== INITIAL_WINDOW_SIZE) continue;
      const window = payload.readUInt32BE(at + 2);
      for (const unsent of this.#unsent.values()) unsent.window += window - this.#streamWindow;
      this.#streamWindow = window;
    }
    this.#append(frame(FrameType.SETTINGS, Flag.ACK, 0, Buffer.alloc(0)));
    this.#sendMore();
    this.onSettings();
  }

  #opened(stream: number, bytes: number): void {
    const unsent = this.#unsent.get(stream);
    if (stream === 0) this.#sendWindow += bytes;
    else if (unsent !== undefined) unsent.window += bytes;
    this.#sendMore();
  }

  #end(stream: number, call: Call, error: CallError | null): void {
    this.#calls.delete(stream);
    this.#unsent.delete(stream);
    if (error !== null) call.failed = true;
    this.onEnd(call, error);
  }
}

function errorOf(trailers: readonly Field[], { gotData }: Call): CallError | null {
  const status = trailers.find(({ name }) => name === 'grpc-status')?.value ?? '0';
  if (status === '0') return gotData ? null : { code: null, message: 'incomplete gRPC response' };
  const message = trailers.find(({ name }) => name === 'grpc-message')?.value || `gRPC status ${status}`;
  return { code: Number(status), message: percentDecode(message).replace(/\p{Cc}/gu, ' ') };
}
