import * as http2 from 'node:http2';
import { connect as dial } from 'node:net';
import type { Pace } from '../memory/mix.js';
import type { SlowLine } from '../memory/slow-line.js';
import { connectAndStall } from '../memory/stalling-line.js';
import type { Answer, StreamOptions } from './h2-stream.js';
import { endingOf, framed, H2Stream } from './h2-stream.js';

const SLOW_BYTES = 64 << 10;
const SLOW_MS = 20;
const WINDOWS: Readonly<Record<Pace, number>> = {
  fast: 1 << 20,
  slow: SLOW_BYTES,
  frozen: SLOW_BYTES,
  stalled: 16 << 20,
};

/** How a client that puts load on a member connects and reads. */
export interface Pacing {
  readonly pace: Pace;
  /** Is told of received bytes. The call freezes if it returns false. */
  readonly mayRead?: (bytes: number) => boolean;
  /** HTTP/2's window of each call. The default follows from the pace. */
  readonly windowBytes?: number;
  readonly line?: Pick<SlowLine, 'connect'> | undefined;
  /** Loopback address from which a connection without a line comes. */
  readonly from?: string | undefined;
}

export interface CallOptions extends StreamOptions {
  /** The client's side of the stream stays open. */
  readonly staysOpen?: boolean;
}

/**
 * gRPC with nothing between the test and the frames' contents: any path, any bytes, any header, read at any pace. `RawClient`
 * cannot do this: gRPC's libraries send only valid frames and collect whole messages, so they can neither stop in the middle
 * of one nor take hundreds of megabytes cheaply.
 */
export class H2Client {
  readonly #endpoint: string;
  readonly #pacing: Pacing | undefined;
  readonly #open = new Set<http2.ClientHttp2Stream>();
  #session: http2.ClientHttp2Session;

  /** @param pacing a paced client never reconnects, so that a test sees when a member drops it */
  constructor(endpoint: string, pacing?: Pacing) {
    this.#endpoint = endpoint;
    this.#pacing = pacing;
    this.#session = this.#connect();
  }

  #connect(): http2.ClientHttp2Session {
    const session = this.#pacing
      ? connectPaced(this.#endpoint, this.#pacing)
      : http2.connect(`http://${this.#endpoint}`);
    // Each call reports the end of the connection.
    session.on('error', () => {});
    return session;
  }

  get session(): http2.ClientHttp2Session {
    return this.#session;
  }

  /**
   * Cancels what is open and closes the connection when that is told: a session of Node 20 that is destroyed under its
   * streams may write RST_STREAM for ever. A paced client may have stopped reading, so it drops its connection instead.
   */
  close(): void {
    if (this.#pacing) {
      this.#session.destroy();
      return;
    }
    for (const stream of this.#open) stream.close(http2.constants.NGHTTP2_CANCEL);
    this.#session.close();
  }

  /** Sends one message and waits for the end. */
  unary(path: string, message: Buffer, headers: http2.OutgoingHttpHeaders = {}): Promise<Answer> {
    return this.raw(path, framed(message), headers);
  }

  /** Sends these bytes as the whole body. */
  async raw(path: string, body: Buffer, headers: http2.OutgoingHttpHeaders = {}): Promise<Answer> {
    const stream = this.stream(path, headers);
    stream.endWith(body);
    return stream.ended;
  }

  /** Sends one message, and keeps nothing of the answer. @returns `OK` or the text of an error, when the call has ended */
  async call(path: string, request: Buffer, options: CallOptions = {}): Promise<string> {
    const stream = this.stream(path, {}, { onData: () => {}, ...options });
    if (options.staysOpen) stream.send(request);
    else stream.sendLast(request);
    const { code, text } = endingOf(await stream.ended);
    return code === 0 ? 'OK' : text;
  }

  stream(path: string, headers: http2.OutgoingHttpHeaders = {}, options: StreamOptions = {}): H2Stream {
    if (this.#session.destroyed || this.#session.closed) {
      if (this.#pacing) return new H2Stream(undefined, options);
      this.#session = this.#connect();
    }
    const stream = this.#session.request({
      ':method': 'POST',
      ':path': path,
      'content-type': 'application/grpc',
      te: 'trailers',
      ...(options.gzip && { 'grpc-encoding': 'gzip', 'grpc-accept-encoding': 'gzip' }),
      ...headers,
    });
    this.#open.add(stream);
    stream.on('close', () => this.#open.delete(stream));
    if (this.#pacing) readPaced(stream, this.#pacing);
    return new H2Stream(stream, options);
  }
}

function connectPaced(endpoint: string, { pace, windowBytes, line, from }: Pacing): http2.ClientHttp2Session {
  const [host = '', port] = endpoint.split(':');
  const session = http2.connect(`http://${endpoint}`, {
    settings: { initialWindowSize: windowBytes ?? WINDOWS[pace] },
    maxSessionMemory: 4000,
    peerMaxConcurrentStreams: 1e5,
    ...(from && { createConnection: () => dial({ host, port: Number(port), localAddress: from, noDelay: true }) }),
    ...(line && { createConnection: () => line.connect(endpoint) }),
    ...(pace === 'stalled' && { createConnection: () => connectAndStall(endpoint) }),
  });
  session.on('connect', () => session.destroyed || session.setLocalWindowSize(1 << 30));
  return session;
}

function readPaced(stream: http2.ClientHttp2Stream, { pace, mayRead = () => true }: Pacing): void {
  let unpaused = 0;
  stream.on('data', ({ length }: Buffer) => {
    if (pace === 'frozen' || !mayRead(length)) return void stream.pause();
    unpaused += length;
    if (pace === 'fast' || unpaused < SLOW_BYTES) return;
    unpaused = 0;
    stream.pause();
    setTimeout(() => stream.resume(), SLOW_MS);
  });
}
