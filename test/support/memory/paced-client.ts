import type { ClientHttp2Session, ClientHttp2Stream, IncomingHttpHeaders } from 'node:http2';
import { connect } from 'node:http2';
import { gzipSync } from 'node:zlib';
import type { Pace } from './mix.js';

const SLOW_BYTES = 64 << 10;
const SLOW_MS = 20;
const FAST_WINDOW = 1 << 20;
const BROKEN_OFF = 'the call was broken off';

export interface CallOptions {
  /** The client's side of the stream stays open. */
  readonly staysOpen?: boolean;
  readonly gzip?: boolean;
}

/**
 * One connection whose answers are read at a given pace, and thrown away. gRPC's libraries collect whole messages, so they can
 * neither stop in the middle of one nor take hundreds of megabytes cheaply.
 */
export class PacedClient {
  readonly #session: ClientHttp2Session;
  readonly #pace: Pace;
  readonly #mayRead: (bytes: number) => boolean;

  /** @param mayRead is told of received bytes; the call freezes if it returns false */
  constructor(endpoint: string, pace: Pace, mayRead: (bytes: number) => boolean = () => true) {
    this.#pace = pace;
    this.#mayRead = mayRead;
    const settings = { initialWindowSize: pace === 'fast' ? FAST_WINDOW : SLOW_BYTES };
    const session = connect(`http://${endpoint}`, { settings, maxSessionMemory: 4000, peerMaxConcurrentStreams: 1e5 });
    session.on('connect', () => session.destroyed || session.setLocalWindowSize(1 << 30));
    // Each call reports the end of the connection.
    session.on('error', () => {});
    this.#session = session;
  }

  /** @returns `OK` or the text of an error, when the call has ended */
  call(path: string, request: Buffer, { staysOpen = false, gzip = false }: CallOptions = {}): Promise<string> {
    if (this.#session.closed || this.#session.destroyed) return Promise.resolve(BROKEN_OFF);
    const headers = { ':method': 'POST', ':path': path, 'content-type': 'application/grpc', te: 'trailers' };
    const stream = this.#session.request({ ...headers, ...(gzip && { 'grpc-encoding': 'gzip' }) });
    const body = gzip ? gzipSync(request) : request;
    const head = Buffer.from([Number(gzip), 0, 0, 0, 0]);
    head.writeUInt32BE(body.length, 1);
    stream[staysOpen ? 'write' : 'end'](Buffer.concat([head, body]));
    let outcome = BROKEN_OFF;
    const note = (fields: IncomingHttpHeaders): void => {
      if (fields['grpc-status'] !== undefined) outcome = decodeURIComponent(String(fields['grpc-message'] || 'OK'));
    };
    stream.on('response', note).on('trailers', note);
    stream.on('error', () => {});
    this.#read(stream);
    return new Promise((resolve) => stream.on('close', () => resolve(outcome)));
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
