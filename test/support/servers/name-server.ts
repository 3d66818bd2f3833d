import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { isIPv4 } from 'node:net';
import type { Answer } from 'dns-packet';
import { decode, encode, RECURSION_AVAILABLE } from 'dns-packet';
import { vi } from 'vitest';
import { Names } from '../../../src/base/dns/name-lookup.js';
import { NodeNames } from '../../../src/base/dns/node-names.js';
import type { ResolverSettings } from '../../../src/base/dns/resolver-settings.js';
import { parseNameSettings } from '../../../src/base/dns/resolver-settings.js';

const NAME_ERROR = 3;

/** A name server on loopback. Names that are neither known nor silent do not exist. */
export class NameServer {
  /** Addresses by name, names by `1.0.0.10.in-addr.arpa`, or `host:port` by `_service._tcp.domain`. */
  readonly known = new Map<string, string[]>();
  readonly silent = new Set<string>();
  /** Names whose IPv4 address was asked for, in order. */
  readonly asked: string[] = [];
  delayMs = 0;
  readonly #socket = createSocket('udp4');
  readonly #users: Names[] = [];
  readonly #spies: { mockRestore(): void }[] = [];
  #closed = false;

  static async start(): Promise<NameServer> {
    const server = new NameServer();
    server.#socket.on('message', (query, { port, address }) => {
      const answer = server.#answer(query);
      if (answer === null) return;
      setTimeout(() => server.#closed || server.#socket.send(answer, port, address), server.delayMs).unref();
    });
    await once(server.#socket.bind(0, '127.0.0.1'), 'listening');
    return server;
  }

  /** Settings of a machine that has these files, and asks this server. */
  settings({ hosts = '', resolver = 'options timeout:30', nsswitch = '' } = {}): ResolverSettings {
    return { ...parseNameSettings(hosts, resolver, nsswitch), servers: [`127.0.0.1:${this.#socket.address().port}`] };
  }

  names(files?: Parameters<NameServer['settings']>[0]): Names {
    const settings = this.settings(files);
    this.#users.push(new Names(() => settings));
    return this.#users.at(-1)!;
  }

  /** Makes this server answer all look-ups of members and clients in this process, until it closes. */
  takeOver(files?: Parameters<NameServer['settings']>[0]): this {
    const names = this.names(files);
    for (const method of ['lookup', 'reverse', 'services'] as const) {
      const ask = names[method].bind(names);
      // A client in this process has the base class, which only looks up.
      const prototype = (method === 'lookup' ? NodeNames : Names).prototype as Names;
      this.#spies.push(vi.spyOn(prototype, method).mockImplementation(ask));
    }
    return this;
  }

  close(): void {
    for (const spy of this.#spies) spy.mockRestore();
    this.#closed = true;
    for (const names of this.#users) names.close();
    this.#socket.close();
  }

  #answer(query: Buffer): Buffer | null {
    const { id, questions = [] } = decode(query);
    const { name, type } = questions[0]!;
    if (type === 'A') this.asked.push(name);
    if (this.silent.has(name)) return null;
    const known = this.known.get(name);
    const answers = (known ?? [])
      .filter((data) => type === 'PTR' || type === 'SRV' || isIPv4(data) === (type === 'A'))
      .map((data) => (type === 'SRV' ? { target: data.split(':')[0], port: Number(data.split(':')[1]) } : data))
      .map((data) => ({ name, type, ttl: 60, data }) as Answer);
    return encode({
      type: 'response',
      id,
      flags: RECURSION_AVAILABLE | (known === undefined ? NAME_ERROR : 0),
      questions,
      answers,
    });
  }
}
