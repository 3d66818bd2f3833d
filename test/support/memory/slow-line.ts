import type { Socket } from 'node:net';
import { connect } from 'node:net';
import { Duplex } from 'node:stream';

const TICK_MS = 20;
/** 10 Mbit/s. */
const TICK_BYTES = 25_000;
/** The line is slow for this many bytes, which take four seconds, and fast afterwards. That keeps a large answer short. */
const SLOW_BYTES = 5_000_000;

/** A congested line that several connections share equally. It slows down what the server sends, by reading the sockets late. */
export class SlowLine {
  /** Each socket, and the end of it that its client reads. */
  readonly #ends = new Map<Socket, Duplex>();
  readonly #timer = setInterval(() => this.#tick(), TICK_MS).unref();
  #slowBytesLeft = SLOW_BYTES;

  connect(endpoint: string): Duplex {
    const { hostname, port } = new URL(`http://${endpoint}`);
    const socket = connect({ host: hostname, port: Number(port), noDelay: true });
    const end = new Duplex({
      read: () => {},
      write: (chunk, _encoding, done) => void socket.write(chunk, done),
      destroy: (err, done) => {
        socket.destroy();
        done(err);
      },
    });
    // The socket also closes after an error.
    socket.on('error', () => {});
    socket.on('close', () => {
      this.#ends.delete(socket);
      end.destroy();
    });
    if (this.#slowBytesLeft > 0) this.#ends.set(socket, end);
    else socket.on('data', (chunk) => end.push(chunk));
    return end;
  }

  close(): void {
    clearInterval(this.#timer);
  }

  #tick(): void {
    // An empty read makes an idle socket fill its buffer.
    for (const socket of this.#ends.keys()) socket.read(0);
    const waiting = [...this.#ends].filter(([socket]) => socket.readableLength > 0);
    for (const [socket, end] of waiting) {
      const bytes = Math.min(socket.readableLength, Math.ceil(TICK_BYTES / waiting.length));
      this.#slowBytesLeft -= bytes;
      end.push(socket.read(bytes));
    }
    if (this.#slowBytesLeft > 0) return;
    this.close();
    for (const [socket, end] of this.#ends) socket.on('data', (chunk) => end.push(chunk));
  }
}
