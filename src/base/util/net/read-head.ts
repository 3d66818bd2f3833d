import type { Socket } from 'node:net';

/** Time for a connection to send its first bytes, ms. */
const SILENCE_MS = 10_000;

/** Reads until `judge` returns a function, then puts the bytes back and runs that function. Closes connections that stay silent. */
export function readHead(socket: Socket, judge: (head: Buffer) => (() => void) | false): void {
  socket.setTimeout(SILENCE_MS, () => socket.destroy());
  let head: Buffer = Buffer.alloc(0);
  const look = (): void => {
    for (let chunk = socket.read(); chunk !== null; chunk = socket.read()) head = Buffer.concat([head, chunk]);
    const go = judge(head);
    if (go === false) return;
    socket.off('readable', look);
    socket.setTimeout(0);
    socket.removeAllListeners('timeout');
    if (!socket.destroyed) socket.unshift(head);
    go();
  };
  socket.on('readable', look);
  look();
}

/** The third byte tells TLS from a frame of a peer: it is the minor version in TLS, and 0 in the length of a hello. */
export function isTlsHandshake(head: Buffer): boolean {
  return head[0] === 0x16 && head[1] === 3 && head[2] !== 0;
}
