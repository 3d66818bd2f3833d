/** The budget of sockets on a model of the kernel, in virtual time. socket-budget.test.ts has real sockets. */
import type { Socket } from 'node:net';
import { Writable } from 'node:stream';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { SocketBudget } from '../../../src/store/gateway/index.js';
import { VirtualTime } from '../../support/virtual-time.js';

const SHARE = 9 << 20;
const STEP_MS = 5;
const PIECE = Buffer.alloc(256 << 10);

/** A connection on which the member always has more to send, to a client that reads at a steady speed. */
class Connection extends Writable {
  readonly localPort = 2379;
  readonly remoteAddress = '127.0.0.1';
  readonly remotePort: number;
  bytesPerSecond: number;
  bytesInKernel = 0;
  bytesRead = 0;

  constructor(remotePort: number, bytesPerSecond: number) {
    super();
    this.remotePort = remotePort;
    this.bytesPerSecond = bytesPerSecond;
  }

  override _writev(chunks: { chunk: Buffer }[], done: () => void): void {
    for (const { chunk } of chunks) this.bytesInKernel += chunk.length;
    done();
  }

  sendWithoutEnd(): void {
    this.write(PIECE, () => this.sendWithoutEnd());
  }

  readFor(ms: number): void {
    const bytes = Math.min(this.bytesInKernel, (this.bytesPerSecond * ms) / 1000);
    this.bytesInKernel -= bytes;
    this.bytesRead += bytes;
  }
}

class Member {
  /** Reading the kernel's table of sockets takes a real member 5 to 30 ms. */
  tablesRead = 0;
  readonly #time = new VirtualTime();
  readonly #connections: Connection[] = [];
  readonly #budget = new SocketBudget(SHARE, {
    clock: this.#time.clock,
    // A look takes no virtual time, so the next one must be kept from following at once.
    timers: { ...this.#time.env().timers, set: (ms, fn) => this.#time.set(Math.max(ms, STEP_MS), fn) },
    onCutOff: (remote) => expect.unreachable(`${remote} was cut off`),
    queues: {
      upperBound: () => this.#connections.reduce((sum, { bytesInKernel }) => sum + bytesInKernel, 0),
      read: () => {
        this.tablesRead++;
        return this.#connections.map(({ localPort, remotePort, bytesInKernel }) => ({
          localPort,
          remote: `127.0.0.1:${remotePort}`,
          bytes: bytesInKernel,
        }));
      },
    },
  });

  connect({ bytesPerSecond }: { bytesPerSecond: number }): Connection {
    const connection = new Connection(this.#connections.length + 1, bytesPerSecond);
    const socket = connection as unknown as Socket;
    this.#connections.push(connection);
    this.#budget.add(socket, socket);
    connection.sendWithoutEnd();
    return connection;
  }

  async run({ seconds }: { seconds: number }): Promise<void> {
    for (let ms = 0; ms < 1000 * seconds; ms += STEP_MS) {
      for (const connection of this.#connections) connection.readFor(STEP_MS);
      this.#time.advance(STEP_MS);
      await nextTurn();
    }
  }
}

function withSlowClients(): { member: Member; slow: Connection[] } {
  const member = new Member();
  return { member, slow: Array.from({ length: 30 }, () => member.connect({ bytesPerSecond: 40_000 })) };
}

test('slow clients get all that they can read, and cost few looks at the kernel', async () => {
  const { member, slow } = withSlowClients();
  await member.run({ seconds: 20 });
  expect(Math.min(...slow.map(({ bytesRead }) => bytesRead))).toBeGreaterThan(0.95 * 20 * 40_000);
  expect(member.tablesRead / 20).toBeLessThan(10);
});

test('a fast client that comes after slow ones reads 10 MB within a second', async () => {
  const { member } = withSlowClients();
  await member.run({ seconds: 5 });
  const fast = member.connect({ bytesPerSecond: 100e6 });
  await member.run({ seconds: 1 });
  expect(fast.bytesRead).toBeGreaterThan(10e6);
});

test('a slow client whose line becomes fast reads 10 MB within three seconds', async () => {
  const { member, slow } = withSlowClients();
  const freed = slow.at(-1)!;
  await member.run({ seconds: 10 });
  freed.bytesPerSecond = 100e6;
  await member.run({ seconds: 3 });
  expect(freed.bytesRead).toBeGreaterThan(10e6);
});
