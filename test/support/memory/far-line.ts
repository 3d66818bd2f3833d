import { connect } from 'node:net';
import { Duplex } from 'node:stream';

/** A network link with latency. It delays what the client sends by a whole round trip, which includes the answers to pings. */
export class FarLine {
  /** From now on, nothing that the clients send arrives, as if their machine were paused. */
  isPaused = false;
  readonly #roundTripMs: number;

  constructor(roundTripMs: number) {
    this.#roundTripMs = roundTripMs;
  }

  connect(endpoint: string): Duplex {
    const { hostname, port } = new URL(`http://${endpoint}`);
    const socket = connect({ host: hostname, port: Number(port), noDelay: true });
    const end = new Duplex({
      read: () => {},
      write: (chunk, _encoding, done) => {
        if (!this.isPaused) setTimeout(() => socket.write(chunk), this.#roundTripMs);
        done();
      },
    });
    end.on('close', () => socket.destroy());
    socket.on('data', (chunk) => end.push(chunk));
    socket.on('error', (err) => end.destroy(err));
    socket.on('close', () => end.destroy());
    return end;
  }
}
