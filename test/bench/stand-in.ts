import { once } from 'node:events';
import type { ServerHttp2Session } from 'node:http2';
import { createServer } from 'node:http2';
import type { AddressInfo } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { onTestFinished } from 'vitest';
import type { Decoded } from '../support/clients/etcd-proto.js';
import { decode, encode } from '../support/clients/etcd-proto.js';

/** What becomes of a put. By default it is applied once, and acknowledged. */
export interface Fate {
  readonly applied?: number;
  readonly error?: readonly [code: number, message: string];
  readonly closesConnection?: boolean;
}

export interface Pair {
  readonly key: Buffer;
  readonly value: Buffer;
  readonly version: number;
}

/** A store on Node's own HTTP/2 that keeps the versions of its keys, and one value for all. A test decides the fate of each put. */
export class StandIn {
  readonly versions = new Map<string, number>();
  readonly putsByEndpoint = new Map<string, number>();
  readonly connections = new Set<unknown>();
  puts = 0;
  reads = 0;
  /** Gets the right answer to the read of one key, and the number of the read. */
  answerRead: (right: Pair, n: number) => Pair[] = (right) => [right];
  compactions = 0;
  quotaBytes = 2 ** 31;
  #value = Buffer.alloc(0);
  readonly #fateOf: (n: number) => Fate | Promise<Fate>;

  /** @param fateOf gets the number of the put, from 0 */
  constructor(fateOf: (n: number) => Fate | Promise<Fate> = () => ({})) {
    this.#fateOf = fateOf;
  }

  /** Opens one more endpoint until the end of the test. */
  async listen(): Promise<string> {
    const server = createServer().listen(0, '127.0.0.1');
    const sessions: ServerHttp2Session[] = [];
    await once(server, 'listening');
    const endpoint = `127.0.0.1:${(server.address() as AddressInfo).port}`;
    server.on('session', (session) => sessions.push(session));
    server.on('stream', async (stream, headers) => {
      stream.on('error', () => {});
      const method = headers[':path']!.split('/')[2]!.replace('Compact', 'Compaction');
      const request = decode(
        `${method}Request`,
        (await buffer(stream.iterator({ destroyOnReturn: false }))).subarray(5),
      );
      const isOfLoad = method === 'Put' && !`${request.key}`.endsWith('/0');
      if (isOfLoad) this.connections.add(stream.session);
      const { error, closesConnection }: Fate = isOfLoad ? await this.#put(`${request.key}`, endpoint) : {};
      if (closesConnection || stream.destroyed) return stream.session?.destroy();
      const head = { 'content-type': 'application/grpc' };
      if (error)
        return stream.respond(
          { ...head, 'grpc-status': error[0], 'grpc-message': encodeURI(error[1]) },
          { endStream: true },
        );
      const body = encode(`${method}Response`, {
        header: { revision: this.puts + 1 },
        ...this.#answer(method, request),
      });
      const prefix = Buffer.alloc(5);
      prefix.writeUInt32BE(body.length, 1);
      stream.respond(head, { waitForTrailers: true });
      stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': 0 }));
      stream.end(Buffer.concat([prefix, body]));
    });
    onTestFinished(() => {
      server.close();
      for (const session of sessions) session.destroy();
    });
    return endpoint;
  }

  async #put(key: string, endpoint: string): Promise<Fate> {
    this.putsByEndpoint.set(endpoint, (this.putsByEndpoint.get(endpoint) ?? 0) + 1);
    const fate = await this.#fateOf(this.puts++);
    this.versions.set(key, (this.versions.get(key) ?? 0) + (fate.applied ?? 1));
    return fate;
  }

  #answer(method: string, request: Decoded): object {
    if (method === 'Compaction') this.compactions++;
    if (method === 'Status') return { dbSizeQuota: this.quotaBytes };
    if (method === 'Put') this.#value = Buffer.from(request.value as Buffer);
    if (method !== 'Range') return {};
    const version = this.versions.get(`${request.key}`);
    if (version !== undefined && !`${request.range_end ?? ''}`) {
      const kvs = this.answerRead({ key: request.key as Buffer, value: this.#value, version }, this.reads++);
      return { kvs, count: kvs.length };
    }
    const found = [...this.versions].filter(
      ([key, version]) => version > 0 && key >= `${request.key}` && key < `${request.range_end}`,
    );
    return { kvs: found.map(([key, version]) => ({ key: Buffer.from(key), version })) };
  }
}
