import { setTimeout as sleep } from 'node:timers/promises';
import { RingBuffer } from '../../../base/util/collections/ring-buffer.js';
import { GrpcCode } from '../../../client/index.js';
import { connect } from '../connect.js';
import type { Call, CallError, LoadConnection } from '../connection.js';
import type { RequestLoad } from '../options.js';
import type { Site } from '../work.js';
import { SILENCE_MS } from '../work.js';

const CLIENTS_PER_CONNECTION = 20;
const RECONNECT_MS = 100;
/** The load begins without the connections that take longer to open. */
const CONNECT_MS = 5000;

interface Link {
  readonly connection: LoadConnection;
  /** A draining connection gets no more requests. Its clients have moved on, but its answers still count. */
  state: 'connecting' | 'ready' | 'draining';
  silentSince: number;
}

/** The connections of the clients. They take requests in turn, and share the clients of an endpoint that is down until it is back. */
export class ConnectionPool {
  onEnd: (call: Call, error: CallError | null, now: number) => void = () => {};
  /** The endpoints that have never accepted a connection, with the reason. */
  readonly unreached = new Map<string, string>();
  /** The endpoints that have lost a connection. */
  readonly interrupted = new Set<string>();
  readonly #site: Site;
  readonly #clients: number;
  readonly #size: number;
  readonly #current: Link[] = [];
  readonly #open = new Set<Link>();
  readonly #down = new Set<string>();
  readonly #timer = setInterval(() => this.#maintain(), RECONNECT_MS);
  #endpoints: readonly string[];
  #token: string | undefined;
  #isLoggingIn = false;
  /** The ready connections with fewer requests in flight than `#share`. Null after a change of state, until `#balance` has run. */
  #available: RingBuffer<Link> | null = null;
  #share = 0;
  #busyClients = 0;

  constructor({ clients, connections }: RequestLoad, site: Site) {
    const { members, target, token } = site;
    this.#site = site;
    this.#clients = clients;
    this.#token = token;
    this.#endpoints = members === undefined ? target.endpoints : [members.leader.clientUrl];
    const { length } = this.#endpoints;
    this.#size = connections ?? length * Math.ceil(clients / CLIENTS_PER_CONNECTION / length);
    for (const endpoint of this.#endpoints) this.unreached.set(endpoint, 'no response');
    this.#maintain();
  }

  async opened(): Promise<void> {
    const until = performance.now() + CONNECT_MS;
    while (this.#current.some(({ state }) => state === 'connecting') && performance.now() < until)
      await sleep(5, null, { signal: this.#site.signal });
  }

  hasFreeClient(): boolean {
    this.#available ??= this.#balance();
    return this.#busyClients < this.#clients && this.#available.length > 0;
  }

  /** Only to be called right after `hasFreeClient` has returned true. */
  send(path: string, message: Buffer, call: Call, now: number): void {
    const link = this.#available!.shift()!;
    if (link.connection.inFlight === 0) link.silentSince = now;
    link.connection.call(path, message, call);
    this.#busyClients++;
    if (link.connection.inFlight < this.#share) this.#available!.push(link);
  }

  /** Replaces all connections. */
  moveTo(endpoints: readonly string[]): void {
    this.#endpoints = endpoints;
    for (const link of this.#current) this.#become(link, 'draining');
    this.#maintain();
  }

  close(): void {
    clearInterval(this.#timer);
    this.#endpoints = [];
    for (const { connection } of this.#open) connection.close();
  }

  #balance(): RingBuffer<Link> {
    const ready = this.#current.filter(({ state }) => state === 'ready');
    const available = new RingBuffer<Link>();
    this.#share = Math.ceil(this.#clients / ready.length);
    this.#busyClients = ready.reduce((sum, { connection }) => sum + connection.inFlight, 0);
    for (const link of ready) if (link.connection.inFlight < this.#share) available.push(link);
    return available;
  }

  #become(link: Link, state: Link['state']): void {
    link.state = state;
    this.#available = null;
  }

  #maintain(): void {
    if (this.#endpoints.length === 0) return;
    for (const link of this.#open) {
      const isWaiting = link.state === 'connecting' || link.connection.inFlight > 0;
      const isOver = isWaiting ? performance.now() - link.silentSince > SILENCE_MS : link.state === 'draining';
      if (isOver) this.#drop(link, `no response for ${SILENCE_MS / 1000} s`);
    }
    const dialed = new Set<string>();
    for (let i = 0; i < this.#size; i++) {
      const endpoint = this.#endpoints[i % this.#endpoints.length]!;
      // Only one connection probes an endpoint that is down, since the dials of all would take a core from the members.
      const waits = this.#down.has(endpoint) && dialed.has(endpoint);
      if ((this.#current[i]?.state ?? 'draining') !== 'draining' || waits) continue;
      dialed.add(endpoint);
      this.#current[i] = this.#connect(endpoint);
    }
  }

  #drop(link: Link, cause: string): void {
    this.#become(link, 'draining');
    this.#open.delete(link);
    link.connection.abort(cause);
  }

  #connect(endpoint: string): Link {
    const connection = connect(endpoint, this.#site.target, this.#token);
    const link: Link = { connection, state: 'connecting', silentSince: performance.now() };
    this.#open.add(link);
    connection.onSettings = () => {
      this.unreached.delete(endpoint);
      this.#down.delete(endpoint);
      if (link.state === 'connecting') this.#become(link, 'ready');
    };
    connection.onGoAway = () => {
      this.interrupted.add(endpoint);
      this.#become(link, 'draining');
    };
    connection.onError = (err) => {
      if (link.state === 'connecting') this.#down.add(endpoint);
      if (this.unreached.has(endpoint)) this.unreached.set(endpoint, err.message);
      else this.interrupted.add(endpoint);
      this.#drop(link, 'connection lost');
    };
    connection.onEnd = (call, error) => {
      link.silentSince = performance.now();
      if (link.state === 'ready') {
        this.#busyClients--;
        if (connection.inFlight === this.#share - 1) this.#available?.push(link);
        if (error?.code === GrpcCode.UNAUTHENTICATED) void this.#logIn();
      }
      this.onEnd(call, error, link.silentSince);
    };
    return link;
  }

  /** Replaces a token that has expired, or that a restarted member has forgotten. */
  async #logIn(): Promise<void> {
    if (this.#isLoggingIn) return;
    this.#isLoggingIn = true;
    // After a failure, the next refused request leads here again.
    this.#token = await this.#site.logIn().catch(() => this.#token);
    this.#isLoggingIn = false;
    this.moveTo(this.#endpoints);
  }
}
