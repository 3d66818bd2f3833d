/** Forwards requests from outside to pods. */
import type { ClientRequest, IncomingMessage, OutgoingHttpHeaders, ServerResponse } from 'node:http';
import { Agent, request as httpRequest } from 'node:http';
import { Agent as HttpsAgent, request as httpsRequest } from 'node:https';
import type { Duplex } from 'node:stream';
import { pipeline } from 'node:stream';
import { endToEnd, headOf, joinSockets, lookupBy, outsideOnly, requestHeaders } from '../../../apiserver/http/index.js';
import type { BackendAddress, BackendResult } from './backend-finder.js';

export interface Incoming {
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
  /** Received over TLS. */
  readonly secure: boolean;
  /** Set if the request upgrades to another protocol. */
  readonly upgrade?: { readonly socket: Duplex; readonly head: Buffer };
}

const CONNECT_MS = 5000;
/** Shorter than servers keep idle connections (Node: 5 s), so that requests rarely meet a closing one. */
const IDLE_MS = 4000;

/** Refuses host names that resolve to this machine. */
const lookup = lookupBy(outsideOnly);

/** Methods that can be repeated, because they change nothing. */
const SAFE = ['GET', 'HEAD', 'OPTIONS'];

/** `refused`: nothing was sent, so another backend can be tried. `stale`: the backend closed an idle connection just now. */
type Outcome = 'done' | 'refused' | 'stale';

export class IngressProxy {
  readonly #find: (request: IncomingMessage) => BackendResult | undefined;
  readonly #plain = new Agent({ keepAlive: true, timeout: IDLE_MS });
  /** Certificates are not verified: pods have self-signed ones, and the API tells their addresses. */
  readonly #secure = new HttpsAgent({ keepAlive: true, timeout: IDLE_MS, rejectUnauthorized: false });
  #turn = 0;

  /** @param find returns undefined if no rule matches */
  constructor(find: (request: IncomingMessage) => BackendResult | undefined) {
    this.#find = find;
  }

  /** Never rejects. */
  async handle(incoming: Incoming): Promise<void> {
    const { request, response } = incoming;
    request.on('error', () => response.destroy());
    response.on('error', () => {});
    const found = this.#find(request);
    if (found === undefined) return refuse(incoming, 404, 'default backend - 404');
    if (!('length' in found) || found.length === 0) return refuse(incoming, 503, '503 Service Temporarily Unavailable');
    const first = this.#turn++;
    for (let i = 0; i < found.length; i++) {
      if (response.destroyed) return;
      const place = found[(first + i) % found.length] as BackendAddress;
      let outcome = await this.#attempt(incoming, place);
      while (outcome === 'stale') outcome = await this.#attempt(incoming, place);
      if (outcome === 'done') return;
    }
    refuse(incoming, 502, '502 Bad Gateway');
  }

  close(): void {
    this.#plain.destroy();
    this.#secure.destroy();
  }

  #attempt(incoming: Incoming, { host, port, secure }: BackendAddress): Promise<Outcome> {
    const { method, url: path } = incoming.request;
    const agent = incoming.upgrade !== undefined ? false : secure ? this.#secure : this.#plain;
    const options = { host, port, lookup, method, path, headers: headersFor(incoming), agent };
    const outgoing = secure ? httpsRequest({ ...options, rejectUnauthorized: false }) : httpRequest(options);
    return new Promise((resolve) => new Attempt(incoming, outgoing, resolve).start(secure));
  }
}

/** Sends a request to one backend, and its answer to the client. */
class Attempt {
  readonly #incoming: Incoming;
  readonly #outgoing: ClientRequest;
  readonly #resolve: (outcome: Outcome) => void;
  readonly #timer: NodeJS.Timeout;
  readonly #cancel = (): void => void this.#outgoing.destroy();
  #isConnected = false;

  constructor(incoming: Incoming, outgoing: ClientRequest, resolve: (outcome: Outcome) => void) {
    this.#incoming = incoming;
    this.#outgoing = outgoing;
    this.#resolve = resolve;
    this.#timer = setTimeout(() => outgoing.destroy(new Error('connection timed out')), CONNECT_MS);
  }

  start(secure: boolean): void {
    const outgoing = this.#outgoing;
    this.#incoming.response.once('close', this.#cancel);
    outgoing.once('socket', (socket) => {
      if (outgoing.reusedSocket) this.#onConnect();
      else socket.once(secure ? 'secureConnect' : 'connect', () => this.#onConnect());
    });
    outgoing.on('error', () => this.#onError());
    outgoing.once('response', (answer) => this.#onResponse(answer));
    outgoing.once('upgrade', (answer, socket, head) => this.#onUpgrade(answer, { socket, head }));
  }

  #end(outcome: Outcome): void {
    clearTimeout(this.#timer);
    this.#incoming.response.removeListener('close', this.#cancel);
    this.#resolve(outcome);
  }

  #fail(): void {
    refuse(this.#incoming, 502, '502 Bad Gateway');
    this.#end('done');
  }

  #onConnect(): void {
    const { request } = this.#incoming;
    this.#isConnected = true;
    clearTimeout(this.#timer);
    // Read the body only once connected: it could not be sent twice.
    if (!hasBody(request)) return void this.#outgoing.end();
    // Send the head at once: the client may hold the body back until there is an answer.
    this.#outgoing.flushHeaders();
    request.pipe(this.#outgoing);
  }

  #onError(): void {
    const { request, response } = this.#incoming;
    if (!this.#isConnected) return this.#end('refused');
    const isRepeatable = this.#outgoing.reusedSocket && SAFE.includes(request.method ?? '') && !hasBody(request);
    if (isRepeatable && !response.headersSent && !response.destroyed) return this.#end('stale');
    request.unpipe(this.#outgoing);
    if (response.headersSent) response.destroy();
    this.#fail();
  }

  #onResponse(answer: IncomingMessage): void {
    const { response } = this.#incoming;
    try {
      response.writeHead(answer.statusCode ?? 502, answer.statusMessage, endToEnd(answer.headers));
    } catch {
      // Valid to receive, but not to send: a status below 100, or an invalid character.
      this.#outgoing.destroy();
      response.statusMessage = '';
      return this.#fail();
    }
    // Send the head at once: a stream of events may be silent for long.
    response.flushHeaders();
    pipeline(answer, response, () => this.#end('done'));
  }

  #onUpgrade(answer: IncomingMessage, backend: NonNullable<Incoming['upgrade']>): void {
    const { response, upgrade } = this.#incoming;
    if (upgrade === undefined) {
      backend.socket.destroy();
      return this.#fail();
    }
    response.removeListener('close', this.#cancel);
    response.detachSocket(upgrade.socket as never);
    upgrade.socket.write(headOf(answer));
    joinSockets(upgrade, backend, () => this.#end('done'));
  }
}

function hasBody({ headers }: IncomingMessage): boolean {
  return headers['transfer-encoding'] !== undefined || Number(headers['content-length'] ?? 0) > 0;
}

/**
 * Request headers with the client's address, host and protocol. The client's own values are replaced: anyone could
 * forge them.
 */
function headersFor({ request, secure, upgrade }: Incoming): OutgoingHttpHeaders {
  const { socket, headers } = request;
  const client = (socket.remoteAddress ?? '').replace(/^::ffff:/, '');
  const sent: OutgoingHttpHeaders = {
    ...requestHeaders(request),
    'x-real-ip': client,
    'x-forwarded-for': client,
    'x-forwarded-host': headers.host ?? '',
    'x-forwarded-port': String(socket.localPort ?? ''),
    'x-forwarded-proto': secure ? 'https' : 'http',
  };
  // 100 Continue has already been sent.
  delete sent.expect;
  if (upgrade !== undefined) {
    sent.connection = 'Upgrade';
    sent.upgrade = headers.upgrade;
  }
  return sent;
}

function refuse({ request, response }: Incoming, status: number, text: string): void {
  if (response.destroyed || response.headersSent) return;
  // Close the connection instead of reading a body that is not needed.
  if (!request.complete && hasBody(request)) response.shouldKeepAlive = false;
  response.writeHead(status, { 'Content-Type': 'text/plain; charset=utf-8', 'Content-Length': text.length });
  response.end(text);
}
