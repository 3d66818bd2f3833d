import type { IncomingMessage, Server, ServerResponse } from 'node:http';
import { createServer } from 'node:http';
import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import type { ClientReader } from '../../../base/memory/index.js';
import { remoteOf } from '../../../base/util/net/addresses.js';
import type { ExchangeListener, HttpExchange } from '../http.js';
import { httpError } from '../http.js';
import type { Pages } from '../site.js';
import { parseTarget } from '../target.js';
import type { Target } from './node-request.js';
import { Incoming, NodeRequest } from './node-request.js';
import type { Output } from './response-queue.js';
import { ResponseQueue } from './response-queue.js';
import type { SocketWindows } from './socket-windows.js';

/** Maximum size of a request line and its headers together. A larger head is answered with 431. */
const HEADER_BYTES_MAX = 64 << 10;
/** Time limits for a client, ms. */
export interface HttpTimes {
  /** Time for the head of a request to be complete. */
  readonly headMs: number;
  /** Interval at which `headMs` is checked. */
  readonly checkMs: number;
  /** Time for which a connection without a request stays open. */
  readonly idleMs: number;
}

const TIMES: HttpTimes = { headMs: 10_000, checkMs: 2_000, idleMs: 120_000 };
const REST_MS = 5_000;

/** Receives an exception that was thrown while a request was served. The request then ends with 500, or its connection is closed. */
export type OnError = (err: Error, remote: string) => void;

function rethrow(err: Error): never {
  throw err;
}

const closing = new WeakSet<Socket>();

/** Gives the next response on this socket the header `Connection: close`. */
export function closeAfterResponse(socket: Socket): void {
  closing.add(socket);
}

/** HTTP/1.1 by node:http. It gets its connections from a client port and never listens itself. */
export function httpServerOf(
  site: Pages,
  times: HttpTimes = TIMES,
  onError: OnError = rethrow,
  windows: SocketWindows | null = null,
): Server {
  const serve = (incoming: IncomingMessage, outgoing: ServerResponse): void => {
    if (incoming.httpVersion === '1.1' && incoming.headers.host === undefined) {
      return hangUpWith(incoming.socket, '400 Bad Request', ': missing required Host header');
    }
    const target = parseTarget(incoming.url ?? '/');
    if (target === null) return hangUpWith(incoming.socket, '400 Bad Request');
    const exchange = new NodeExchange(incoming, outgoing, target, windows, onError);
    exchange.guarded(() => site.handle(exchange));
  };
  const options = {
    IncomingMessage: Incoming,
    requireHostHeader: false,
    maxHeaderSize: HEADER_BYTES_MAX,
    headersTimeout: times.headMs,
    // No time limit for bodies: the request of a watch stays open as long as its client wants (json-gateway.ts).
    requestTimeout: 0,
    connectionsCheckingInterval: times.checkMs,
    keepAliveTimeout: times.idleMs,
  };
  const server = createServer(options, serve);
  // A client with `Expect: 100-continue` gets its 100 only when the body is wanted.
  server.on('checkContinue', serve);
  server.on('upgrade', (incoming: IncomingMessage, socket: Socket, head: Buffer) => {
    socket.on('error', () => socket.destroy());
    const target = parseTarget(incoming.url ?? '/');
    if (target === null) return hangUpWith(socket, '400 Bad Request');
    import('./web-socket.js')
      .then(({ WebSocketExchange }) => {
        const queueFor = (sink: Output): ResponseQueue => new ResponseQueue(socket, windows, sink);
        site.handle(new WebSocketExchange(incoming, head, target, { queueFor, onError }));
      })
      .catch((err: Error) => {
        socket.destroy();
        onError(err, remoteOf(socket));
      });
  });
  server.on('clientError', (err: NodeJS.ErrnoException, socket) => {
    // The bytes are not HTTP, so there is no response, as with etcd's multiplexer.
    if (err.code === 'HPE_INVALID_METHOD' || !socket.writable) return void socket.destroy();
    if (err.code === 'HPE_HEADER_OVERFLOW') return hangUpWith(socket, '431 Request Header Fields Too Large');
    if (err.code === 'ERR_HTTP_REQUEST_TIMEOUT') return hangUpWith(socket, '408 Request Timeout');
    hangUpWith(socket, '400 Bad Request');
  });
  // Emit 'listening' by hand: Node only starts to enforce `headersTimeout` at that event, and this server never listens.
  server.emit('listening');
  return server;
}

/** Answers with the text that Go's server has for unreadable requests. */
function hangUpWith(socket: Duplex, status: string, why = ''): void {
  const text = `${status}${why}`;
  socket.end(`HTTP/1.1 ${text}\r\nContent-Type: text/plain; charset=utf-8\r\nConnection: close\r\n\r\n${text}`);
  // Read and drop the rest of the request. Unread bytes would reset the connection before the response arrives.
  socket.resume();
  // Close after a time limit, since the client may never stop sending.
  setTimeout(() => socket.destroy(), REST_MS).unref();
}

class NodeExchange extends NodeRequest implements HttpExchange {
  readonly #in: IncomingMessage;
  readonly #out: ServerResponse;
  readonly #queue: ResponseQueue;
  readonly #onError: OnError;
  #listener: ExchangeListener | null = null;
  #wanted = false;
  #told = false;
  /** The connection ends with the response, even if the client still sends. */
  #hangsUp = false;
  #ended = false;
  #isChunked = false;

  constructor(
    incoming: IncomingMessage,
    outgoing: ServerResponse,
    target: Target,
    windows: SocketWindows | null,
    onError: OnError,
  ) {
    super(incoming, target);
    this.#queue = new ResponseQueue(incoming.socket, windows, {
      write: (bytes) => outgoing.write(bytes),
      onDrain: () => this.guarded(() => this.#listener?.onDrain()),
    });
    outgoing.on('drain', () => this.#queue.resume());
    this.#onError = onError;
    this.#in = incoming;
    this.#out = outgoing;
    // Like Go's server, send `Connection: keep-alive` only to HTTP/1.0 clients.
    if (incoming.httpVersion === '1.1' && outgoing.shouldKeepAlive) outgoing.removeHeader('Connection');
  }

  get reader(): ClientReader {
    return this.#queue.reader;
  }

  listen(listener: ExchangeListener): void {
    this.#listener = listener;
    const incoming = this.#in;
    if (this.header('expect')?.toLowerCase() === '100-continue') this.#out.writeContinue();
    incoming.on('readable', () => this.#give());
    incoming.on('end', () => this.#give());
    this.#out.on('close', this.#over);
    incoming.on('error', this.#over);
    // Pipelined requests are not told when their connection closes, so each listens to the socket.
    incoming.socket.setMaxListeners(0);
    incoming.socket.on('close', this.#over);
  }

  read(): void {
    this.#wanted = true;
    queueMicrotask(() => this.#give());
  }

  respond(status: number, headers: Readonly<Record<string, string>>): void {
    if (this.#gone) return;
    if (closing.has(this.#in.socket)) this.hangUp();
    const safe: Record<string, string> = {};
    for (const [name, value] of Object.entries(headers)) safe[name] = inHeader(value);
    this.#out.writeHead(status, safe);
    // Frame the HTTP chunks here, since some clients treat each chunk of a watch as one message. Node would make a chunk of each slice
    // that the queue writes.
    this.#isChunked = this.#out.chunkedEncoding;
    this.#out.chunkedEncoding = false;
  }

  write(bytes: string | Buffer): boolean {
    if (this.#gone) return true;
    if (!this.#isChunked || bytes.length === 0) return this.#queue.write(bytes);
    return typeof bytes === 'string' ? this.#queue.write(httpChunkOf(bytes)) : this.writePart(bytes, 0, bytes.length);
  }

  writePart(part: Buffer, offset: number, lineBytes: number): boolean {
    if (this.#gone) return true;
    if (!this.#isChunked) return this.#queue.write(part);
    if (offset === 0) this.#queue.write(`${lineBytes.toString(16)}\r\n`);
    // Many watchers may share a buffer, so it is not copied.
    const hasRoom = this.#queue.write(part);
    return offset + part.length < lineBytes ? hasRoom : this.#queue.write('\r\n');
  }

  end(last?: string | Buffer): void {
    const out = this.#out;
    if (this.#gone) return;
    if (last !== undefined) this.write(last);
    this.#ended = true;
    if (this.#listener === null) this.#in.resume();
    if (this.#isChunked) this.#queue.write('0\r\n\r\n');
    this.#queue.end(() => {
      // To hang up, close only the sending side. Node would close both, and a client that is still sending would see a broken pipe
      // instead of the reason. `out.socket` is null while responses to earlier requests on the connection are still being sent.
      if (this.#hangsUp && !this.#in.complete && out.socket !== null) out.socket.end();
      else out.end();
    });
    if (!this.#in.complete) this.#dropRest();
  }

  hangUp(): void {
    if (this.#out.headersSent) return;
    this.#hangsUp = true;
    this.#out.setHeader('Connection', 'close');
  }

  abort(): void {
    this.#in.socket.destroy();
  }

  guarded(work: () => void): void {
    try {
      work();
    } catch (err) {
      this.#onError(err as Error, this.remote);
      if (this.#out.headersSent) return this.abort();
      const { status, headers, body } = httpError(500, '500 Internal Server Error');
      this.hangUp();
      this.respond(status, { ...headers, 'Content-Length': String(body.length) });
      this.end(body);
    }
  }

  get #gone(): boolean {
    return this.#out.destroyed || this.#ended;
  }

  #give(): void {
    const listener = this.#listener;
    if (!this.#wanted || listener === null || this.#told) return;
    const chunk = this.#in.read() as Buffer | null;
    if (chunk === null && !this.#in.readableEnded) return;
    this.#wanted = false;
    this.guarded(() => (chunk === null ? listener.onEnd() : listener.onData(chunk)));
  }

  readonly #over = (): void => {
    if (this.#told) return;
    this.#told = true;
    this.#in.socket.off('close', this.#over);
    this.#listener?.onClose();
  };

  /** Drops the rest of an unwanted body, for a limited time. */
  #dropRest(): void {
    const { socket } = this.#in;
    const timer = setTimeout(() => socket.destroy(), REST_MS).unref();
    this.#in.on('close', () => clearTimeout(timer));
    // A stream with 'readable' listeners does not flow.
    this.#in.removeAllListeners('readable');
    this.#in.resume();
  }
}

/** Frames a text as one chunk of HTTP/1.1. JSON is nearly always ASCII, which is copied much faster as latin1. */
function httpChunkOf(text: string): Buffer {
  const bytes = Buffer.byteLength(text);
  const head = `${bytes.toString(16)}\r\n`;
  const chunk = Buffer.allocUnsafe(head.length + bytes + 2);
  chunk.write(head);
  chunk.write(text, head.length, bytes === text.length ? 'latin1' : 'utf8');
  chunk.write('\r\n', head.length + bytes);
  return chunk;
}

/** Makes a value valid for a header: one byte per character, without control characters. */
function inHeader(value: string): string {
  return Buffer.from(value, 'utf8').toString('latin1').replace(NOT_IN_HEADER, ' ');
}

// biome-ignore lint/suspicious/noControlCharactersInRegex: these characters must not be sent.
const NOT_IN_HEADER = /[\0-\x08\x0a-\x1f\x7f]/g;
