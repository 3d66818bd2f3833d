/** Forwards a request to another server and sends back its response, upgrades included. */
import type { ClientRequest, IncomingMessage, OutgoingHttpHeaders } from 'node:http';
import { request as httpRequest } from 'node:http';
import type { Duplex } from 'node:stream';
import { ApiError } from '../../../api/api-error.js';
import type { Exchange } from '../exchange.js';
import { endToEnd, headOf, joinSockets, requestHeaders } from './hops.js';
import { LinkPrefixer } from './link-prefixer.js';
import type { DialTarget } from './open-socket.js';
import { openSocket } from './open-socket.js';

export interface ProxyTarget extends DialTarget {
  /** Path and query, with a leading slash. */
  readonly path: string;
  readonly headers?: OutgoingHttpHeaders;
  /** Prefix for paths of the other server in a Location header and in HTML. */
  readonly locationPrefix?: string;
  /** Refuse redirects that lead away from the other server: clients follow them with their credentials. */
  readonly staysThere?: boolean;
}

const CONNECT_MS = 10_000;
/** Resolves when the response has been sent. @throws ApiError 503 if the other server cannot be reached */
export async function proxyRequest(exchange: Exchange, target: ProxyTarget): Promise<void> {
  exchange.longRunning = true;
  const { request, upgrade } = exchange;
  const socket = await openSocket(target, CONNECT_MS).catch((err: Error) => {
    throw unreachable(err);
  });
  const outgoing = open(request, target, upgrade !== null, socket);
  const gone = (): void => void outgoing.destroy();
  const client = upgrade === null ? exchange.response : upgrade.socket;
  client.once('close', gone);
  // No `close` follows if the client has already left.
  if (client.destroyed) gone();
  try {
    await new Promise<void>((resolve, reject) => {
      outgoing.once('error', (err) => reject(unreachable(err)));
      outgoing.once('response', (answer) => {
        try {
          sendBack(exchange, answer, target);
        } catch (err) {
          // Responses with a status below 100 cannot be forwarded.
          outgoing.destroy();
          return reject(unreachable(err as Error));
        }
        exchange.response.once('close', resolve);
      });
      outgoing.once('upgrade', (answer, far, farHead) => {
        if (upgrade === null) {
          far.destroy();
          return reject(unreachable(new Error('an upgrade that nobody asked for')));
        }
        const near = upgrade.socket;
        upgrade.release();
        near.write(headOf(answer));
        joinSockets({ socket: near, head: upgrade.head }, { socket: far, head: farHead }, resolve);
      });
      request.pipe(outgoing);
    });
  } finally {
    client.removeListener('close', gone);
  }
}

function open(request: IncomingMessage, target: ProxyTarget, upgrade: boolean, socket: Duplex): ClientRequest {
  const headers = requestHeaders(request);
  for (const [name, value] of Object.entries(target.headers ?? {})) {
    if (value === undefined) delete headers[name];
    else headers[name] = value;
  }
  // Links in a compressed page could not be changed.
  if (target.locationPrefix !== undefined) delete headers['accept-encoding'];
  headers.host = target.tls?.servername ?? `${target.host}:${target.port}`;
  if (upgrade) {
    headers.connection = 'Upgrade';
    headers.upgrade = request.headers.upgrade;
  }
  const remote = request.socket.remoteAddress ?? '';
  const before = request.headers['x-forwarded-for'];
  headers['x-forwarded-for'] = before === undefined ? remote : `${String(before)}, ${remote}`;
  return httpRequest({ method: request.method, path: target.path, headers, createConnection: () => socket });
}

function sendBack(exchange: Exchange, answer: IncomingMessage, target: ProxyTarget): void {
  const headers = endToEnd(answer.headers);
  const { location } = answer.headers;
  if (target.staysThere && location !== undefined && !/^(?!.*\.\.)\/?[\w.-][\w./-]*(\?.*)?$/.test(location)) {
    throw new Error(`the redirect to ${JSON.stringify(location)} is not passed on`);
  }
  if (location?.startsWith('/') && target.locationPrefix !== undefined) {
    headers.location = `${target.locationPrefix}${location}`;
  }
  const links = target.locationPrefix !== undefined && /^text\/html\b/i.test(answer.headers['content-type'] ?? '');
  // The length changes with the links.
  if (links) delete headers['content-length'];
  exchange.response.writeHead(answer.statusCode ?? 502, { 'Audit-Id': exchange.auditId, ...headers });
  answer.once('error', () => exchange.response.destroy());
  answer.once('aborted', () => exchange.response.destroy());
  const body = links ? answer.pipe(new LinkPrefixer(target.locationPrefix)) : answer;
  body.pipe(exchange.response);
}

function unreachable(err: Error): ApiError {
  const message = `error trying to reach service: ${err.message}`;
  return new ApiError(503, 'ServiceUnavailable', message, { causes: [{ message: err.message }] });
}
