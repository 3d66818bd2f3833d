import type { Socket as NetSocket } from 'node:net';
import { remoteOf } from '../util/net/addresses.js';
import { resetConnection } from '../util/net/tcp-reset.js';
import type { Socket, SocketListener } from './socket.js';

/** Socket on a net.Socket or tls.TLSSocket. */
export class NodeSocket implements Socket {
  /** Read at the start, since every call needs it, and a closed socket no longer knows it. */
  readonly remote: string;
  readonly #socket: NetSocket;
  /** Whether buffers are free after a write. TLS keeps them until they are encrypted. */
  readonly #plain: boolean;

  readonly certificateName: string;

  /** @param certificateName name in the client's certificate, if the listener has verified it */
  constructor(socket: NetSocket, certificateName = '') {
    this.#socket = socket;
    this.remote = remoteOf(socket);
    this.certificateName = certificateName;
    this.#plain = !('encrypted' in socket);
  }

  get local(): string {
    return remoteOf({ remoteAddress: this.#socket.localAddress, remotePort: this.#socket.localPort });
  }

  get full(): boolean {
    return this.#socket.writableNeedDrain;
  }

  write(chunks: readonly Buffer[]): boolean {
    const socket = this.#socket;
    if (!socket.writable) return true;
    if (chunks.length === 1) {
      socket.write(chunks[0]!);
    } else {
      socket.cork();
      for (const chunk of chunks) socket.write(chunk);
      socket.uncork();
    }
    // With nothing left to write, the system took all bytes within the call.
    return this.#plain && socket.writableLength === 0;
  }

  end(): void {
    this.#socket.end();
  }

  pause(): void {
    this.#socket.pause();
  }

  resume(): void {
    this.#socket.resume();
  }

  destroy(): void {
    this.#socket.destroy();
  }

  reset(): void {
    resetConnection(this.#socket);
  }

  listen(listener: SocketListener): void {
    const socket = this.#socket;
    socket.on('data', (chunk: Buffer) => listener.onData(chunk));
    socket.on('drain', () => listener.onDrain());
    socket.on('end', () => listener.onEnd());
    // The 'close' event follows.
    socket.on('error', () => {});
    socket.once('close', () => listener.onClose());
    socket.resume();
  }
}
