/** Header and socket handling shared by all proxies. */
import type { IncomingHttpHeaders, IncomingMessage, OutgoingHttpHeaders } from 'node:http';
import type { Duplex } from 'node:stream';

/** Headers for a single connection (RFC 9110 section 7.6.1). */
const HOP_BY_HOP = [
  'connection',
  'keep-alive',
  'proxy-authenticate',
  'proxy-authorization',
  'proxy-connection',
  'te',
  'trailer',
  'transfer-encoding',
  'upgrade',
];

/** Copies the headers that are meant for the other end. */
export function endToEnd(headers: IncomingHttpHeaders): OutgoingHttpHeaders {
  const kept: OutgoingHttpHeaders = { ...headers };
  for (const name of HOP_BY_HOP) delete kept[name];
  return kept;
}

/**
 * Copies end-to-end headers of a request. A body of unknown length is sent chunked for every method, which Node does
 * for some only.
 */
export function requestHeaders({ headers }: IncomingMessage): OutgoingHttpHeaders {
  const chunked = headers['transfer-encoding'] !== undefined;
  return { ...endToEnd(headers), ...(chunked ? { 'transfer-encoding': 'chunked' } : {}) };
}

/** Status line and headers of a response, as sent. */
export function headOf(answer: IncomingMessage): string {
  const lines = [`HTTP/1.1 ${answer.statusCode} ${answer.statusMessage}`];
  for (let i = 0; i + 1 < answer.rawHeaders.length; i += 2) {
    lines.push(`${answer.rawHeaders[i]}: ${answer.rawHeaders[i + 1]}`);
  }
  return `${lines.join('\r\n')}\r\n\r\n`;
}

interface Side {
  readonly socket: Duplex;
  /** Bytes received before the socket was handed over. */
  readonly head: Buffer;
}

/** Forwards both directions until one socket ends. */
export function joinSockets(near: Side, far: Side, onEnd: () => void): void {
  if (far.head.length > 0) near.socket.write(far.head);
  if (near.head.length > 0) far.socket.write(near.head);
  const end = (): void => {
    near.socket.destroy();
    far.socket.destroy();
    onEnd();
  };
  for (const { socket } of [near, far]) socket.once('error', end).once('close', end);
  near.socket.pipe(far.socket);
  far.socket.pipe(near.socket);
}
