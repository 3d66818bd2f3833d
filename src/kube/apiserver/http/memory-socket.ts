/** Connection between a client and a server of this process, for Node's HTTP client and server. */
import type { Duplex } from 'node:stream';
import { StreamSocket } from '../../util/stream-socket.js';
import { isLongTurn, startTurn, yieldIfBusy } from '../../util/turn.js';

class MemorySocket extends StreamSocket {
  #other!: MemorySocket;
  /** Continues the other end's write once this end has room again. */
  #taken: (() => void) | null = null;

  static pair(): [MemorySocket, MemorySocket] {
    const [one, other] = [new MemorySocket(), new MemorySocket()];
    one.#other = other;
    other.#other = one;
    return [one, other];
  }

  override _read(): void {
    const taken = this.#taken;
    this.#taken = null;
    taken?.();
  }

  override _write(chunk: Buffer, _encoding: string, done: () => void): void {
    this.touch();
    this.#other.touch();
    if (chunk.length === 0) return done();
    this.#other.#taken = done;
    // Both ends' work on a large object would be one long turn.
    if (isLongTurn()) void yieldIfBusy().then(() => this.#other.push(chunk));
    else {
      startTurn();
      this.#other.push(chunk);
    }
  }

  /** Completes when the other end has read everything, so that closing this one loses nothing. */
  override _final(done: () => void): void {
    this.#other.on('end', done);
    this.#other.push(null);
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this.#other.destroy();
    done(error);
  }
}

/** @returns both ends of a new connection */
export const memorySockets = (): [Duplex, Duplex] => MemorySocket.pair();
