import type { ClientHttp2Session, ClientHttp2Stream, IncomingHttpHeaders } from 'node:http2';
import { connect } from 'node:http2';
import { connect as dial } from 'node:net';
import { gzipSync } from 'node:zlib';
import type { Pace } from './mix.js';
import type { SlowLine } from './slow-line.js';
import { connectAndStall } from './stalling-line.js';

const SLOW_BYTES = 64 << 10;
const SLOW_MS = 20;
const WINDOWS: Readonly<Record<Pace, number>> = {
  fast: 1 << 20,
  slow: SLOW_BYTES,
  frozen: SLOW_BYTES,
  stalled: 16 << 20,
};

/** How a call has ended: gRPC's status code and its message. */
export interface Ending {
  readonly code: number;
  readonly text: string;
}

/** gRPC's libraries report a call without a status as Unavailable. */
const BROKEN_OFF: Ending = { code: 14, text: 'the call was broken off' };

export interface ClientOptions {
  /** Default: fast. */
  readonly pace?: Pace;
  /** Is told of received bytes. The call freezes if it returns false. */
  readonly mayRead?: (bytes: number) => boolean;
  /** HTTP/2's window of each call. The default follows from the pace. */
  readonly windowBytes?: number;
  readonly line?: Pick<SlowLine, 'connect'> | undefined;
  /** Loopback address from which a connection without a line comes. */
  readonly from?: string | undefined;
}

export interface CallOptions {
  /** The client's side of the stream stays open. */
  readonly staysOpen?: boolean;
  readonly gzip?: boolean;
  /** Gets the bytes of the answer as they arrive. */
  readonly onData?: (chunk: Buffer) => void;
}

export interface OpenCall {
  send(request: Buffer): void;
  readonly ended: Promise<Ending>;
}

/**
 * One connection whose answers are read at a given pace. gRPC's libraries collect whole messages, so they can
 * neither stop in the middle of one nor take hundreds of megabytes cheaply.
 */
export class PacedClient {
  readonly #session: ClientHttp2Session;
  readonly #pace: Pace;
  readonly #mayRead: (bytes: number) => boolean;

  constructor(endpoint: string, { pace = 'fast', mayRead = () => true, windowBytes, line, from }: ClientOptions = {}) {
    this.#pace = pace;
    this.#mayRead = mayRead;
    const [host = '', port] = endpoint.split(':');
    const session = connect(`http://${endpoint}`, {
      settings: { initialWindowSize: windowBytes ?? WINDOWS[pace] },
      maxSessionMemory: 4000,
      peerMaxConcurrentStreams: 1e5,
      ...(from && { createConnection: () => dial({ host, port: Number(port), localAddress: from, noDelay: true }) }),
      ...(line && { createConnection: () => line.connect(endpoint) }),
      ...(pace === 'stalled' && { createConnection: () => connectAndStall(endpoint) }),
    });
    session.on('connect', () => session.destroyed || session.setLocalWindowSize(1 << 30));
    // Each call reports the end of the connection.
    session.on('error', () => {});
    this.#session = session;
  }

  /** @returns `OK` or the text of an error, when the call has ended */
  async call(path: string, request: Buffer, options: CallOptions = {}): Promise<string> {
    const call = this.open(path, options);
    call.send(request);
    const { code, text } = await call.ended;
    return code === 0 ? 'OK' : text;
  }

  open(path: string, { staysOpen = false, gzip = false, onData }: CallOptions = {}): OpenCall {
    if (this.#session.closed || this.#session.destroyed) return { send: () => {}, ended: Promise.resolve(BROKEN_OFF) };
    const headers = { ':method': 'POST', ':path': path, 'content-type': 'application/grpc', te: 'trailers' };
    const encodings = gzip && { 'grpc-encoding': 'gzip', 'grpc-accept-encoding': 'gzip' };
    const stream = this.#session.request({ ...headers, ...encodings });
    let ending = BROKEN_OFF;
    const note = (fields: IncomingHttpHeaders): void => {
      if (fields['grpc-status'] === undefined) return;
      ending = { code: Number(fields['grpc-status']), text: decodeURIComponent(String(fields['grpc-message'] ?? '')) };
      // A stream closes only when both sides have ended it.
      stream.end();
    };
    stream.on('response', note).on('trailers', note);
    stream.on('error', () => {});
    if (onData) stream.on('data', onData);
    this.#read(stream);
    return {
      send: (request) => void (stream.writable && stream[staysOpen ? 'write' : 'end'](framed(request, { gzip }))),
      ended: new Promise((resolve) => stream.on('close', () => resolve(ending))),
    };
  }

  #read(stream: ClientHttp2Stream): void {
    let unpaused = 0;
    stream.on('data', ({ length }: Buffer) => {
      if (this.#pace === 'frozen' || !this.#mayRead(length)) return void stream.pause();
      unpaused += length;
      if (this.#pace === 'fast' || unpaused < SLOW_BYTES) return;
      unpaused = 0;
      stream.pause();
      setTimeout(() => stream.resume(), SLOW_MS);
    });
  }

  close(): void {
    this.#session.destroy();
  }
}

function framed(request: Buffer, { gzip }: { gzip: boolean }): Buffer {
  const body = gzip ? gzipSync(request, { level: 1 }) : request;
  const head = Buffer.from([Number(gzip), 0, 0, 0, 0]);
  head.writeUInt32BE(body.length, 1);
  return Buffer.concat([head, body]);
}
