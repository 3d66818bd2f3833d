/** Accepts an upgrade to SPDY, for clients without WebSocket. */
import type { Duplex } from 'node:stream';
import { badRequest } from '../../../../api/api-error.js';
import type { Exchange } from '../../exchange.js';

const PROTOCOL = 'SPDY/3.1';

export function asksForSpdy({ request, upgrade }: Exchange): boolean {
  return upgrade !== null && request.headers.upgrade?.toLowerCase() === PROTOCOL.toLowerCase();
}

/** Takes over the connection: nothing else may respond on it afterwards. @throws ApiError 400 */
export function acceptSpdy({ response, upgrade, auditId }: Exchange, streamProtocol: string): Duplex {
  if (upgrade === null || !upgrade.socket.writable) throw badRequest('the client has gone');
  const { socket, head, release } = upgrade;
  release();
  response.statusCode = 101;
  const lines = [
    'HTTP/1.1 101 Switching Protocols',
    'Connection: Upgrade',
    `Upgrade: ${PROTOCOL}`,
    `X-Stream-Protocol-Version: ${streamProtocol}`,
    `Audit-Id: ${auditId}`,
  ];
  socket.write(`${lines.join('\r\n')}\r\n\r\n`);
  if (head.length > 0) socket.unshift(head);
  return socket;
}
