import type { ClientReader } from '../../base/memory/index.js';

/** Request from any HTTP transport. */
export interface HttpRequest {
  readonly method: string;
  /** Path without the query, percent-decoded. */
  readonly path: string;
  readonly query: URLSearchParams;
  /** Name from the Host header or :authority; may be empty. */
  readonly host: string;
  /** Address of the client as host:port. */
  readonly remote: string;
  /** Whether the request came over TLS. */
  readonly secure: boolean;
  /** Common name of the client's verified certificate; '' for none. */
  readonly certificateName: string;
  /** Value of a header. `name` is in lower case. */
  header(name: string): string | undefined;
}

/** Receives a request's body, and events of its response. */
export interface ExchangeListener {
  onData(chunk: Buffer): void;
  onEnd(): void;
  /** Called when there is room again after a `write` that returned false. */
  onDrain(): void;
  /** Called once, after all other events: the response is complete, or the client has gone. */
  onClose(): void;
}

/** Rules of a body, for a transport that collects whole messages before it delivers them. */
export interface BodyRules {
  /** The first message is the whole body. */
  readonly isSingle: boolean;
  readonly budget: { readonly bytesMax: number; take(bytes: number): boolean; give(bytes: number): void };
}

/** Request with its body, and a response in chunks. */
export interface HttpExchange extends HttpRequest {
  /**
   * Whether the connection has closed. Code that keeps an exchange waiting checks this, because a listener that is added later
   * misses the event.
   */
  readonly isAbandoned?: boolean;
  readonly reader: ClientReader;
  /** Sets the listener, before anything is read or written. Without one the body is dropped. */
  listen(listener: ExchangeListener, body: BodyRules): void;
  /** Requests a chunk of the body: one `onData` or `onEnd` follows, never within this call. */
  read(): void;
  respond(status: number, headers: Readonly<Record<string, string>>): void;
  /**
   * Always accepts the bytes. A whole line becomes one HTTP chunk, or one WebSocket frame.
   * @returns false when the queue is full: then wait for `onDrain`
   */
  write(bytes: string | Buffer): boolean;
  /** Like `write`, for the part at `offset` of a line of `lineBytes` bytes. The line is framed as if it were written whole. */
  writePart(part: Buffer, offset: number, lineBytes: number): boolean;
  /** @param last the last chunk. If it is also the first, the response gets a Content-Length */
  end(last?: string | Buffer): void;
  /** Closes the connection after the response, without reading the rest of the body. */
  hangUp(): void;
  /** Ends the exchange at once. The client sees an error, not a short response. */
  abort(): void;
}

export interface HttpResponse {
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string | Buffer;
}

/** Receives the single response of a handler, before or after the handler has returned. */
export type Respond = (response: HttpResponse) => void;

export type HttpHandler = (request: HttpRequest, respond: Respond) => void;

const PLAIN = 'text/plain; charset=utf-8';

export function plain(status: number, body: string): HttpResponse {
  return { status, headers: { 'Content-Type': PLAIN }, body };
}

/** Error as plain text with a newline, like Go's http.Error. `nosniff` keeps browsers from guessing another type. */
export function httpError(status: number, text: string): HttpResponse {
  return { status, headers: { 'Content-Type': PLAIN, 'X-Content-Type-Options': 'nosniff' }, body: `${text}\n` };
}

export function notFound(): HttpResponse {
  return httpError(404, '404 page not found');
}

/** Refuses all methods except GET. */
export function onlyGet(handler: HttpHandler): HttpHandler {
  return (request, respond) => {
    if (request.method === 'GET') return handler(request, respond);
    const refused = httpError(405, 'Method Not Allowed');
    respond({ ...refused, headers: { Allow: 'GET', ...refused.headers } });
  };
}
