import type { AddressInfo, Socket } from 'node:net';
import { connect, createServer } from 'node:net';

/** A TCP link to a store on loopback. It passes requests on at once, and responses a chosen number of turns late. */
export class LateLine {
  /** In turns. */
  lag = 0;
  #turn = 0;
  readonly #held: { readonly turn: number; readonly to: Socket; readonly bytes: Buffer }[] = [];
  readonly #server = createServer();

  /** @returns the endpoint that leads to the store over this line */
  async open(store: string): Promise<string> {
    this.#server.on('connection', (near) => {
      const far = connect(Number(store.split(':').at(-1)), '127.0.0.1');
      near.pipe(far);
      far.on('data', (bytes: Buffer) => {
        this.#held.push({ turn: this.#turn, to: near, bytes });
        this.#deliver();
      });
      for (const socket of [near, far]) {
        socket.setNoDelay().on('error', () => {});
        socket.on('close', () => [near.destroy(), far.destroy()]);
      }
    });
    await new Promise<void>((resolve) => this.#server.listen(0, '127.0.0.1', resolve));
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
  }

  nextTurn(): void {
    this.#turn++;
    this.#deliver();
  }

  close(): void {
    this.#server.close();
  }

  #deliver(): void {
    while (this.#held.length > 0 && this.#held[0]!.turn + this.lag <= this.#turn) {
      const { to, bytes } = this.#held.shift()!;
      to.write(bytes);
    }
  }
}
