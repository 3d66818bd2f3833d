import type { RemoteInfo, Socket } from 'node:dgram';
import { createSocket } from 'node:dgram';
import type { KubeClock } from '../../../kit/index.js';
import { ownAddress } from '../pod-addresses.js';
import type { Backend } from '../service-table.js';
import type { OpenListener, Route, Source } from './route.js';

/** Time without datagrams in either direction after which a client counts as gone. */
const IDLE_MS = 60_000;
/** Limit of clients for each port. Beyond it the oldest is dropped. */
const CLIENTS_MAX = 1000;

interface Session {
  readonly backend: Backend;
  readonly socket: Socket;
  /** Time of the last datagram. */
  at: number;
}

/** Forwards datagrams between the clients of one port and endpoints. A client keeps its endpoint as long as that exists. */
export class UdpRelay implements OpenListener {
  readonly #clock: KubeClock;
  readonly #source: Source;
  readonly #route: Route;
  readonly #front = createSocket('udp4');
  readonly #sessions = new Map<string, Session>();
  #sweeping: unknown = null;

  constructor(clock: KubeClock, route: Route, source: Source = ownAddress) {
    this.#clock = clock;
    this.#source = source;
    this.#route = route;
  }

  /** @throws the system's error, such as EADDRINUSE */
  async listen(ip: string, port: number): Promise<OpenListener> {
    try {
      await new Promise<void>((resolve, reject) => {
        this.#front.once('error', reject);
        this.#front.bind({ address: ip, port, exclusive: true }, resolve);
      });
    } catch (err) {
      // A socket stays open after a failed bind, and a port in use is retried again and again.
      this.#front.close();
      throw err;
    }
    this.#front.on('error', () => {});
    this.#front.on('message', (data, client) => this.#forward(data, client));
    return this;
  }

  close(): void {
    this.#front.close();
    this.#clock.clearTimeout(this.#sweeping);
    for (const key of [...this.#sessions.keys()]) this.#end(key);
  }

  #forward(data: Buffer, client: RemoteInfo): void {
    // Sending an answer to port 0 would throw.
    if (client.port === 0) return;
    const { address } = client;
    const key = `${address}:${client.port}`;
    const backends = this.#route.backends(address);
    let session = this.#sessions.get(key);
    if (session === undefined || !backends.some((one) => isSame(one, (session as Session).backend))) {
      this.#end(key);
      const [backend] = backends;
      if (backend === undefined || !this.#route.allows(address, backend)) return;
      if (this.#sessions.size >= CLIENTS_MAX) this.#end(this.#sessions.keys().next().value as string);
      session = this.#begin(client, backend);
      this.#sessions.set(key, session);
      this.#route.chose(address, backend);
      this.#sweeping ??= this.#clock.setTimeout(() => this.#sweep(), IDLE_MS);
    }
    session.at = this.#clock.now();
    session.socket.send(data, session.backend.port, session.backend.ip, () => {});
  }

  #begin(client: RemoteInfo, backend: Backend): Session {
    const socket = createSocket(backend.ip.includes(':') ? 'udp6' : 'udp4');
    const session = { backend, socket, at: 0 };
    socket.on('error', () => {});
    socket.on('message', (data, from) => {
      if (from.address !== backend.ip || from.port !== backend.port) return;
      session.at = this.#clock.now();
      this.#front.send(data, client.port, client.address, () => {});
    });
    const address = this.#source(client.address, backend.ip);
    if (address !== undefined) socket.bind({ address, exclusive: true });
    return session;
  }

  #end(key: string): void {
    this.#sessions.get(key)?.socket.close();
    this.#sessions.delete(key);
  }

  #sweep(): void {
    const now = this.#clock.now();
    for (const [key, { at }] of this.#sessions) if (now - at >= IDLE_MS) this.#end(key);
    this.#sweeping = this.#sessions.size === 0 ? null : this.#clock.setTimeout(() => this.#sweep(), IDLE_MS);
  }
}

function isSame(a: Backend, b: Backend): boolean {
  return a.ip === b.ip && a.port === b.port;
}
