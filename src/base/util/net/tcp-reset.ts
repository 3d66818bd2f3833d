import type { Socket } from 'node:net';
import { remoteOf } from './addresses.js';

/** The TCP sockets below TLS connections, by the addresses of their two ends. Node has no public way from one to the other. */
const belowTls = new Map<string, Socket>();

/** Names a connection by its two ends, without the zones of IPv6. */
export function endsOf(socket: Pick<Socket, 'localAddress' | 'localPort' | 'remoteAddress' | 'remotePort'>): string {
  const local = remoteOf({ remoteAddress: socket.localAddress, remotePort: socket.localPort });
  return `${local} ${remoteOf(socket)}`.replace(/%[^\]]*/g, '');
}

/** Call it before a socket is wrapped in TLS, so that `resetConnection` can find it. */
export function rememberBelowTls(socket: Socket): void {
  const ends = endsOf(socket);
  belowTls.set(ends, socket);
  socket.once('close', () => belowTls.delete(ends));
}

/** Ends a connection with a reset. After an ordinary close, the kernel would keep the unsent bytes for minutes. */
export function resetConnection(socket: Socket): void {
  const tcp = 'encrypted' in socket ? belowTls.get(endsOf(socket)) : socket;
  // A socket file has no port and no reset, and libuv refuses a reset while it shuts a socket down.
  if (tcp?.localPort === undefined || !socket.writable) socket.destroy();
  else tcp.resetAndDestroy();
}
