/** Header and socket handling shared by all proxies. */
import type { IncomingHttpHeaders, IncomingMessage, OutgoingHttpHeaders } from 'node:http';
import type { Duplex } from 'node:stream';
import { finished } from 'node:stream';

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

/** Time for a peer to close its side after our last byte, in ms. */
const LINGER_MS = 5000;

/** Forwards both directions until one socket ends. After a clean end the other still gets all that was sent to it. */
export function joinSockets(near: Side, far: Side, onEnd: () => void): void {
  if (far.head.length > 0) near.socket.write(far.head);
  if (near.head.length > 0) far.socket.write(near.head);
  let open = 2;
  const forward = (from: Duplex, to: Duplex): void => {
    const closed = (): void => {
      if (--open === 0) return onEnd();
      if (!from.readableEnded) return void to.destroy();
      // Unread input would turn the close into a reset, which discards output that is still on its way.
      to.unpipe(from).resume();
      finished(to, { readable: false }, () => setTimeout(() => to.destroy(), LINGER_MS).unref());
    };
    from.on('error', () => from.destroy()).pipe(to);
    if (from.closed) closed();
    else from.once('close', closed);
  };
  forward(near.socket, far.socket);
  forward(far.socket, near.socket);
}
