/** Accepts an upgrade to WebSocket. */
import type { WebSocket } from 'ws';
import { WebSocketServer } from 'ws';
import { badRequest } from '../../../api/api-error.js';
import type { Exchange } from '../exchange.js';

/** Maximum message. JavaScript clients send each chunk of input as one message, whatever its size. */
const MESSAGE_BYTES_MAX = 32 * 1024 * 1024;
const BEAT_MS = 1000;
/** Beats between pings. */
const PING_BEATS = 15;

export function asksForWebSocket({ request, upgrade }: Exchange): boolean {
  return upgrade !== null && request.method === 'GET' && request.headers.upgrade?.toLowerCase() === 'websocket';
}

/**
 * Takes over the connection: nothing else may respond on it afterwards.
 * @param subprotocol empty if the client named none
 * @throws ApiError 400 if the client's handshake is invalid
 */
export function acceptWebSocket(exchange: Exchange, subprotocol: string): WebSocket {
  const { request, response, upgrade } = exchange;
  if (upgrade === null || !upgrade.socket.readable || !upgrade.socket.writable) throw badRequest('the client has gone');
  const server = new WebSocketServer({
    noServer: true,
    clientTracking: false,
    perMessageDeflate: false,
    maxPayload: MESSAGE_BYTES_MAX,
  });
  // Protocol names of Kubernetes may contain a slash, which the library refuses. So we answer this header ourselves.
  delete request.headers['sec-websocket-protocol'];
  if (subprotocol !== '') {
    server.on('headers', (headers) => void headers.push(`Sec-WebSocket-Protocol: ${subprotocol}`));
  }
  let accepted: WebSocket | undefined;
  let refused = 'no handshake';
  server.on('wsClientError', (err) => {
    refused = err.message;
  });
  server.handleUpgrade(request, upgrade.socket, upgrade.head, (socket) => {
    accepted = socket;
  });
  if (accepted === undefined) throw badRequest(refused);
  upgrade.release();
  response.statusCode = 101;
  // Protocol errors also close the socket, which is handled.
  accepted.on('error', () => {});
  keepAlive(accepted);
  return accepted;
}

/**
 * Pings keep the connection open through proxies. A client that does not answer may only be suspended, so dead ones are
 * left to TCP. While the socket is paused, the client's pings are not read, and kubectl gives up after a minute without
 * a pong. It therefore gets unsolicited pongs (RFC 6455, section 5.5.3), which also reveal a closed connection.
 */
function keepAlive(socket: WebSocket): void {
  let beats = 0;
  const timer = setInterval(() => {
    if (socket.readyState !== socket.OPEN) return;
    if (socket.isPaused) socket.pong();
    else if (++beats % PING_BEATS === 0) socket.ping();
  }, BEAT_MS);
  socket.once('close', () => clearInterval(timer));
}
