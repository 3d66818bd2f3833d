import type { Server, Socket } from 'node:net';
import { connect, createServer } from 'node:net';
import type { KubeClock } from '../../../kit/index.js';
import { ownAddress } from '../pod-addresses.js';
import type { Backend } from '../service-table.js';
import type { OpenListener, Route, Source } from './route.js';
import { splice } from './splice.js';

/** Timeout of connecting to an endpoint, before the next one is tried. */
const DIAL_MS = 5000;
/** How long a connection that policies refuse stays silent, as if its packets were lost, before it is reset. */
const SILENCE_MS = 10_000;
/** Limit of silent connections; further ones are reset at once. */
const SILENT_MAX = 500;
/** Idle time after which the kernel probes whether the other side is still there. */
const KEEP_ALIVE_MS = 60_000;

const SOCKET = { allowHalfOpen: true, noDelay: true, keepAlive: true, keepAliveInitialDelay: KEEP_ALIVE_MS };

/** Forwards clients' connections to endpoints. They survive the closing of their listener. */
export class TcpRelay {
  readonly #clock: KubeClock;
  readonly #source: Source;
  readonly #sockets = new Set<Socket>();
  readonly #silent = new Map<Socket, unknown>();

  constructor(clock: KubeClock, source: Source = ownAddress) {
    this.#clock = clock;
    this.#source = source;
  }

  /** @throws the system's error, such as EADDRINUSE */
  async listen(ip: string, port: number, route: Route): Promise<OpenListener> {
    const server: Server = createServer({ ...SOCKET, pauseOnConnect: true }, (client) => {
      this.#hold(client);
      void this.#serve(client, route);
    });
    await new Promise<void>((resolve, reject) => {
      server.once('error', reject);
      server.listen({ host: ip, port, exclusive: true }, resolve);
    });
    // A connection could not be accepted, for example without free descriptors. The system tells the client.
    server.on('error', () => {});
    return { close: () => void server.close() };
  }

  close(): void {
    for (const timer of this.#silent.values()) this.#clock.clearTimeout(timer);
    this.#silent.clear();
    for (const socket of this.#sockets) socket.destroy();
  }

  async #serve(client: Socket, route: Route): Promise<void> {
    const from = client.remoteAddress;
    // The client has already gone.
    if (from === undefined) return void client.destroy();
    for (const backend of route.backends(from)) {
      if (!route.allows(from, backend)) return this.#silence(client);
      const server = await this.#dial(backend, from);
      if (server === null) {
        if (client.destroyed) return;
        continue;
      }
      if (client.destroyed) return void server.destroy();
      route.chose(from, backend);
      return splice(client, server);
    }
    client.resetAndDestroy();
  }

  /**
   * Connects from the client's own address if possible, so that the pod sees the caller.
   * @returns null if the backend is not reachable
   */
  #dial({ ip, port }: Backend, from: string): Promise<Socket | null> {
    const localAddress = this.#source(from, ip);
    const socket = connect({ ...SOCKET, ...(localAddress && { localAddress }), host: ip, port });
    this.#hold(socket);
    return new Promise((resolve) => {
      const timer = this.#clock.setTimeout(() => socket.destroy(), DIAL_MS);
      const settle = (result: Socket | null): void => {
        this.#clock.clearTimeout(timer);
        resolve(result);
      };
      socket.once('connect', () => settle(socket));
      socket.once('close', () => settle(null));
    });
  }

  #hold(socket: Socket): void {
    this.#sockets.add(socket);
    socket.on('error', () => {});
    socket.once('close', () => void this.#sockets.delete(socket));
  }

  #silence(client: Socket): void {
    if (this.#silent.size >= SILENT_MAX) return void client.resetAndDestroy();
    const end = (): void => {
      this.#silent.delete(client);
      client.resetAndDestroy();
    };
    this.#silent.set(client, this.#clock.setTimeout(end, SILENCE_MS));
  }
}
