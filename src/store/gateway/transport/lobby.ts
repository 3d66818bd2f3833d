import type { HttpExchange } from '../http.js';
import type { Pages } from '../site.js';
import type { Drainable, PortServers } from './client-port.js';
import type { OnError } from './node-http.js';

/** The maximum number of waiting requests and connections. Beyond it the oldest is refused, because its client has probably left. */
const WAITING_MAX = 1024;

const PROBES = /^\/(?:health$|livez|readyz)/;

interface Waiting {
  enter(): void;
  refuse(): void;
}

/**
 * Keeps clients waiting until the member is ready, but answers /metrics. A member that was restarted without a quorum never
 * becomes ready, and its operator needs the term and last index. gRPC connections stay unanswered, so that a client with
 * several endpoints sends its calls elsewhere.
 */
export class Lobby implements Pages {
  readonly #site: Pages;
  readonly #onError: OnError;
  readonly #answersProbes: () => boolean;
  /** Null once the member is ready. */
  #waiting: Waiting[] | null = [];

  /** @param answersProbes whether the probes know why the member is not ready, and so need not wait */
  constructor(site: Pages, onError: OnError, answersProbes = (): boolean => false) {
    this.#answersProbes = answersProbes;
    this.#onError = onError;
    this.#site = site;
  }

  handle(exchange: HttpExchange): void {
    if (this.#waiting === null || exchange.path === '/metrics') return this.#site.handle(exchange);
    if (PROBES.test(exchange.path) && this.#answersProbes()) return this.#site.handle(exchange);
    this.#wait({
      enter: () => {
        try {
          if (exchange.isAbandoned !== true) this.#site.handle(exchange);
        } catch (err) {
          this.#onError(err as Error, exchange.remote);
          exchange.abort();
        }
      },
      refuse: () => exchange.abort(),
    });
  }

  /** Returns the servers of a port for the time until the member is ready. */
  before(servers: PortServers): PortServers {
    const { acceptHttp2 } = servers;
    if (acceptHttp2 === null) return servers;
    return {
      ...servers,
      acceptHttp2: (socket, certificateName) => {
        let served: Drainable | undefined;
        this.#wait({
          enter: () => {
            if (!socket.destroyed) served = acceptHttp2(socket, certificateName);
          },
          refuse: () => socket.destroy(),
        });
        return { drain: () => served?.drain() };
      },
    };
  }

  /** Serves the waiting clients, and from now on serves new clients at once. */
  open(): void {
    const waiting = this.#waiting ?? [];
    this.#waiting = null;
    for (const one of waiting) one.enter();
  }

  /** Closes the connections of the waiting clients. */
  close(): void {
    for (const one of this.#waiting?.splice(0) ?? []) one.refuse();
  }

  #wait(one: Waiting): void {
    if (this.#waiting === null) one.enter();
    else if (this.#waiting.push(one) > WAITING_MAX) this.#waiting.shift()?.refuse();
  }
}
