import type { Socket } from 'node:net';
import { connect } from 'node:net';
import { Duplex } from 'node:stream';

/** Enough for the handshake of HTTP/2 and the start of an answer. */
const READ_BYTES = 4096;

/**
 * Connects like a client whose process is then paused: it soon stops reading its socket, while its windows of HTTP/2 stay open.
 * So what the server sends piles up in the server's kernel.
 */
export function connectAndStall(endpoint: string): Duplex {
  const { hostname, port } = new URL(`http://${endpoint}`);
  const socket: Socket = connect({ host: hostname, port: Number(port), noDelay: true });
  const end = new Duplex({
    read: () => {},
    write: (chunk, _encoding, done) => void socket.write(chunk, done),
    destroy: (err, done) => {
      socket.destroy();
      done(err);
    },
  });
  socket.on('data', (chunk) => (socket.bytesRead > READ_BYTES ? socket.pause() : end.push(chunk)));
  // The socket also closes after an error.
  socket.on('error', () => {}).on('close', () => end.destroy());
  return end;
}
