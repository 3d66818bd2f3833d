import type { ClientRequest } from 'node:http';

/** Makes a request fail if the server changes the protocol unasked. Otherwise Node would drop it without an error. */
export function failOnUpgrade(request: ClientRequest): void {
  request.once('upgrade', (_, socket) => {
    socket.destroy();
    request.emit('error', new Error('the server answers in another protocol'));
  });
}
