import { randomInt } from 'node:crypto';
import type { Server } from 'node:net';
import { createServer } from 'node:net';

/**
 * Free ports of 127.0.0.1 that stay free while their server is down, which port 0 does not give. The range lies below
 * those that systems hand to outgoing connections. Processes share it in blocks: a listener on a block's first port
 * claims the others.
 */
export class PortBlock {
  readonly #range: { readonly first: number; readonly blocks: number; readonly size: number };
  #claimed: Promise<number> | undefined;
  #next = 0;

  constructor(range: { readonly first: number; readonly blocks: number; readonly size: number }) {
    this.#range = range;
  }

  async take(count: number): Promise<number[]> {
    const first = await (this.#claimed ??= this.#claim());
    const { size } = this.#range;
    const found: number[] = [];
    for (let tried = 1; found.length < count; tried++) {
      if (tried === size) throw new Error(`fewer than ${count} ports are free from ${first} to ${first + size - 1}`);
      this.#next = (this.#next % (size - 1)) + 1;
      const port = first + this.#next;
      const probe = await listen(port);
      if (probe === undefined) continue;
      await new Promise((done) => probe.close(done));
      found.push(port);
    }
    return found;
  }

  async #claim(): Promise<number> {
    const { first, blocks, size } = this.#range;
    // Begin anywhere, so that a client which an earlier test left open does not find the next test's servers.
    const offset = randomInt(blocks);
    for (let i = 0; i < blocks; i++) {
      const port = first + ((offset + i) % blocks) * size;
      const holder = await listen(port);
      if (holder === undefined) continue;
      holder.unref();
      return port;
    }
    throw new Error(`no free ports from ${first} to ${first + blocks * size - 1}: run fewer tests at a time`);
  }
}

/** @returns undefined if the port is in use, or reserved by Windows */
export function listen(port: number, host = '127.0.0.1'): Promise<Server | undefined> {
  return new Promise((resolve, reject) => {
    const server = createServer();
    server.once('error', (err: NodeJS.ErrnoException) =>
      err.code === 'EADDRINUSE' || err.code === 'EACCES' ? resolve(undefined) : reject(err),
    );
    server.listen({ port, host, exclusive: true }, () => resolve(server));
  });
}
