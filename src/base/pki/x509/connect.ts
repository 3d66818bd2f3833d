import { isIP } from 'node:net';
import type { ConnectionOptions, TLSSocket } from 'node:tls';
import { connect } from 'node:tls';
import type { Role } from './trust.js';

/**
 * Connects over TLS and verifies the server. A refused server's socket ends with an error, and does not emit `secureConnect`
 * alive: a listener for that event checks `destroyed`.
 * @param options `servername` is verified in place of `host`, if it is given
 * @param trust throws to refuse the server; null to verify nothing
 */
export function connectTls(
  options: ConnectionOptions & { readonly host: string },
  trust: { verifyPeer(socket: TLSSocket, role: Role): unknown } | null,
): TLSSocket {
  const host = options.servername || options.host;
  // A server name is no address, and has no final dot (RFC 6066 section 3). Deno's HTTP/2 fails on an empty one.
  const servername = isIP(host) === 0 ? host.replace(/\.$/, '') : undefined;
  const socket = connect({ ...options, servername, rejectUnauthorized: false, checkServerIdentity: () => undefined });
  if (trust === null) return socket;
  // Early writes wait for the verdict.
  socket.cork();
  return socket.once('secureConnect', () => {
    try {
      trust.verifyPeer(socket, { usage: 'server', host });
      socket.uncork();
    } catch (err) {
      socket.destroy(err as Error);
    }
  });
}
