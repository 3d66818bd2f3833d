import type { MessagePort } from 'node:worker_threads';
import { StreamSocket } from '../util/stream-socket.js';

/** A writer waits while the other end has not read so much. */
const UNREAD_MAX = 256 * 1024;

/** Bytes, how many of them were read, or null at the end. */
type Message = Uint8Array | number | null;

/** End of a connection between two threads, for Node's HTTP client and server. */
export class PortSocket extends StreamSocket {
  readonly #port: MessagePort;
  /** Bytes that were sent, and that the other end has not said it read. */
  #unread = 0;
  #continue: (() => void) | null = null;
  /** Bytes that were read here since the other end was told. */
  #read = 0;
  /** Bytes that arrived since the reader asked for more. */
  #arrived = 0;

  constructor(port: MessagePort) {
    super();
    this.#port = port;
    port.on('message', (message: Message) => this.#take(message));
    port.on('close', () => this.destroy());
  }

  #take(message: Message): void {
    if (typeof message === 'number') {
      this.#unread -= message;
      if (this.#unread < UNREAD_MAX) this.#resumeWrite();
      return;
    }
    this.touch();
    if (message === null) return void this.push(null);
    this.#arrived += message.length;
    this.push(Buffer.from(message.buffer, message.byteOffset, message.length));
  }

  override _read(): void {
    this.#read += this.#arrived;
    this.#arrived = 0;
    if (this.#read < UNREAD_MAX / 2) return;
    this.#port.postMessage(this.#read satisfies Message);
    this.#read = 0;
  }

  override _write(chunk: Buffer, _encoding: string, done: () => void): void {
    this.#send([{ chunk }], done);
  }

  override _writev(chunks: readonly { readonly chunk: Buffer }[], done: () => void): void {
    this.#send(chunks, done);
  }

  #send(chunks: readonly { readonly chunk: Buffer }[], done: () => void): void {
    this.touch();
    const bytes = new Uint8Array(chunks.reduce((sum, { chunk }) => sum + chunk.length, 0));
    let at = 0;
    for (const { chunk } of chunks) {
      bytes.set(chunk, at);
      at += chunk.length;
    }
    this.#unread += bytes.length;
    this.#port.postMessage(bytes satisfies Message, [bytes.buffer]);
    // Later, so that the stream joins what else is written now: a message costs as much as a write to a socket.
    if (this.#unread < UNREAD_MAX) process.nextTick(done);
    else this.#continue = done;
  }

  #resumeWrite(): void {
    const done = this.#continue;
    this.#continue = null;
    done?.();
  }

  override _final(done: () => void): void {
    this.#port.postMessage(null satisfies Message);
    done();
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this.#port.close();
    done(error);
  }
}
