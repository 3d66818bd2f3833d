/** Output of watches and logs: the HTTP response, or a WebSocket for clients that ask for one. */
import { Writable } from 'node:stream';
import type { WebSocket } from 'ws';
import type { Exchange } from '../exchange.js';
import { acceptWebSocket, asksForWebSocket } from './web-socket.js';

/** `text` sends text messages, `base64` text messages in base64. */
export type MessageForm = 'text' | 'binary' | 'base64';

/**
 * Answers the request: everything written afterwards goes to the client, each write as one message of a WebSocket.
 * @param websocket chooses the subprotocol and form of a WebSocket. @throws ApiError 400
 */
export function openOutput(
  exchange: Exchange,
  headers: Readonly<Record<string, string>>,
  websocket: () => { readonly protocol: string; readonly form: MessageForm },
): Writable {
  if (asksForWebSocket(exchange)) {
    const { protocol, form } = websocket();
    return new MessageOutput(acceptWebSocket(exchange, protocol), form);
  }
  const { response } = exchange;
  exchange.writeHead(200, headers);
  response.flushHeaders();
  return response;
}

class MessageOutput extends Writable {
  readonly #socket: WebSocket;
  readonly #form: MessageForm;

  constructor(socket: WebSocket, form: MessageForm) {
    super({ highWaterMark: 64 * 1024 });
    this.#socket = socket;
    this.#form = form;
    socket.once('close', () => this.destroy());
  }

  override _write(chunk: Buffer, _: string, done: (err?: Error | null) => void): void {
    const data = this.#form === 'base64' ? chunk.toString('base64') : chunk;
    this.#socket.send(data, { binary: this.#form === 'binary' }, done);
  }

  override _final(done: () => void): void {
    this.#socket.close(1000);
    done();
  }

  override _destroy(_: Error | null, done: () => void): void {
    if (this.#socket.readyState === this.#socket.OPEN) this.#socket.terminate();
    // Writers see `close`; a client may leave during a write.
    done();
  }
}
