import type { Duplex } from 'node:stream';

/**
 * Makes Node's HTTP server read a TLS connection as a stream. By default its parser takes the data from the socket's
 * handle, and once paused, because the last response is still being sent, gets the rest of a request all the same. It
 * then answers 400 with `HPE_PAUSED`. Call this after the server has received the connection.
 */
export function readAsStream(socket: Duplex): void {
  const ignore = (): void => {};
  // The server gives up the handle as soon as somebody listens to the stream.
  socket.on('data', ignore).off('data', ignore);
}
