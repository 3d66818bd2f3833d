/** HTTP/2: its requests, in the form that Node's HTTP/1.1 server gives them. */
import type { IncomingHttpHeaders, OutgoingHttpHeaders } from 'node:http';
import { IncomingMessage } from 'node:http';
import type { Socket as NetSocket } from 'node:net';
import { Writable } from 'node:stream';
import type { HttpListener, HttpRequest, Socket } from '../../../base/h2/index.js';
import { H2Server, NO_PING_RULE, NodeSocket } from '../../../base/h2/index.js';
import { setLongTimeout } from '../../../base/util/time/timeout.js';
import type { ApiResponse } from './exchange.js';

/** Go clients open another connection beyond it. Each watch is a stream. */
const STREAMS_MAX = 1000;
/** Time after which an unused connection is closed. */
const IDLE_MS = 120_000;
const HEADER_BYTES_MAX = 64 * 1024;
const WRITE_BYTES = 64 * 1024;
const UNIMPLEMENTED = 12;

export type ServeHttp2 = (request: IncomingMessage, response: ApiResponse, socket: NetSocket) => void;

export class Http2 {
  readonly #server: H2Server;
  readonly #sockets = new WeakMap<Socket, NetSocket>();

  constructor(serve: ServeHttp2) {
    this.#server = new H2Server({
      clock: { now: () => performance.now(), wall: () => Date.now() },
      timers: {
        set: (delayMs, fn) => setLongTimeout(fn, delayMs),
        clear: (handle) => clearTimeout(handle as NodeJS.Timeout),
        defer: (fn) => void setImmediate(fn),
      },
      limits: {
        concurrentStreamsMax: STREAMS_MAX,
        headerListBytesMax: HEADER_BYTES_MAX,
        ...NO_PING_RULE,
        idleMs: IDLE_MS,
      },
      handlers: {
        lookup: () => ({ kind: 'refused', status: { code: UNIMPLEMENTED, message: 'this port serves no gRPC' } }),
        http: (request) => {
          const socket = this.#sockets.get(request.socket)!;
          const incoming = new Http2Request(request, socket);
          const response = new Http2Response(request);
          serve(incoming, response, socket);
          return listenerOf(incoming, response);
        },
      },
    });
  }

  accept(socket: NetSocket): void {
    const wrapped = new NodeSocket(socket);
    this.#sockets.set(wrapped, socket);
    this.#server.accept(wrapped);
  }

  /** Tells clients to leave, and waits up to `graceMs` for their requests. */
  stop(graceMs: number): Promise<void> {
    return new Promise((resolve) => this.#server.close(graceMs, resolve));
  }
}

function listenerOf(request: Http2Request, response: Http2Response): HttpListener {
  return {
    onData: (chunk) => request.receive(chunk),
    onEnd: () => {
      request.complete = true;
      request.push(null);
    },
    onDrain: () => response.drained(),
    onClose: () => {
      request.destroy(request.complete ? undefined : new Error('aborted'));
      response.destroy();
    },
  };
}

class Http2Request extends IncomingMessage {
  readonly #request: HttpRequest;

  constructor(request: HttpRequest, socket: NetSocket) {
    super(socket);
    this.#request = request;
    this.method = request.method;
    this.url = request.target;
    this.httpVersion = '2.0';
    // No prototype: a header may be named `constructor`.
    const distinct: NodeJS.Dict<string[]> = Object.create(null);
    distinct.host = [request.authority];
    for (const [name, value] of request.headers()) {
      const values = distinct[name];
      if (values === undefined) distinct[name] = [value];
      else values.push(value);
    }
    const headers: IncomingHttpHeaders = Object.create(null);
    for (const name of Object.keys(distinct)) {
      headers[name] = distinct[name]!.join(name === 'cookie' ? '; ' : ', ');
    }
    // A proxy sends a body of unknown length on in chunks.
    if (headers['content-length'] === undefined && !request.isEmpty) headers['transfer-encoding'] = 'chunked';
    this.headers = headers;
    this.headersDistinct = distinct;
  }

  /** Asks for the next piece itself, since an IncomingMessage leaves that to Node's parser. */
  receive(chunk: Buffer): void {
    if (this.push(chunk)) this.#request.read();
  }

  override _read(): void {
    this.#request.read();
  }

  /** Leaves the socket alone, which other requests share. */
  override _destroy(error: Error | null, done: (error?: Error | null) => void): void {
    done(this.listenerCount('error') > 0 ? error : null);
  }
}

class Http2Response extends Writable implements ApiResponse {
  statusCode = 200;
  headersSent = false;
  readonly #request: HttpRequest;
  /** Ends a write that waits for the client. */
  #written: (() => void) | null = null;

  constructor(request: HttpRequest) {
    super({ highWaterMark: WRITE_BYTES });
    this.#request = request;
  }

  writeHead(status: number, headers: OutgoingHttpHeaders): this {
    this.statusCode = status;
    this.headersSent = true;
    const lines: [string, string][] = [];
    for (const [name, value] of Object.entries(headers)) {
      for (const one of Array.isArray(value) ? value : [value]) {
        if (one !== undefined) lines.push([name.toLowerCase(), String(one)]);
      }
    }
    this.#request.respond(status, lines);
    return this;
  }

  /** Does nothing: headers leave at the end of the turn. */
  flushHeaders(): void {}

  drained(): void {
    const written = this.#written;
    this.#written = null;
    written?.();
  }

  override _write(chunk: Buffer, _encoding: string, done: () => void): void {
    if (!this.headersSent) this.writeHead(this.statusCode, {});
    // A writer may use its memory again after `done`.
    if (this.#request.write(Buffer.from(chunk))) done();
    else this.#written = done;
  }

  override _final(done: () => void): void {
    if (!this.headersSent) this.writeHead(this.statusCode, {});
    this.#request.end();
    done();
  }

  override _destroy(error: Error | null, done: (error?: Error | null) => void): void {
    if (!this.writableFinished) this.#request.cancel();
    done(error);
  }
}
