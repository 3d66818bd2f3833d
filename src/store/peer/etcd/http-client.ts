import { RingBuffer } from '../../../base/util/collections/ring-buffer.js';
import type { Env, TimerHandle } from '../../../base/util/interfaces/env.js';
import type { PeerError } from '../api.js';
import type { Traffic } from '../connection/channel.js';
import { Dial } from '../connection/dial.js';
import { peerError } from '../connection/pending-requests.js';
import { hostOf } from '../identity/address.js';
import type { HttpHead } from './http.js';
import { HttpReader, httpMessage } from './http.js';

export interface HttpRequest {
  readonly method: 'GET' | 'POST';
  readonly path: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Buffer | null;
}

export interface HttpResponse {
  readonly status: number;
  readonly headers: ReadonlyMap<string, string>;
  readonly body: Buffer;
}

export type HttpCallback = (err: PeerError | null, response: HttpResponse | null) => void;

/** Time for which an idle connection is kept, ms. etcd closes an idle connection after 5 s. */
const IDLE_MS = 2000;
/**
 * The maximum number of concurrent calls. Each has its own connection, and a burst of lease renewals must not use up the file
 * descriptors.
 */
export const CONNECTIONS_MAX = 128;

/** An HTTP client for one etcd member. It opens a connection for each concurrent call, and keeps the connections for later calls. */
export class HttpClient {
  readonly #env: Env;
  readonly #addresses: () => readonly string[];
  readonly #traffic: Traffic;
  readonly #idle: Connection[] = [];
  readonly #busy = new Set<Connection>();
  /** Calls that wait for a connection. `until` is the call's deadline on the monotonic clock, ms. */
  readonly #waiting = new RingBuffer<{ request: HttpRequest; until: number; cb: HttpCallback }>(2);
  #closed = false;

  /** @param addresses returns the member's current addresses */
  constructor(env: Env, addresses: () => readonly string[], traffic: Traffic = { sentBytes: 0, receivedBytes: 0 }) {
    this.#env = env;
    this.#addresses = addresses;
    this.#traffic = traffic;
  }

  /** Number of calls without a response. */
  get openCalls(): number {
    return this.#busy.size;
  }

  /** Calls back once, with ERR_PEER_UNREACHABLE or ERR_PEER_TIMEOUT if there is no response. */
  call(request: HttpRequest, timeoutMs: number, cb: HttpCallback): void {
    const addresses = this.#addresses();
    if (this.#closed || addresses.length === 0) {
      this.#env.timers.defer(() => cb(peerError('ERR_PEER_UNREACHABLE', 'not connected'), null));
      return;
    }
    if (this.#busy.size >= CONNECTIONS_MAX) {
      this.#waiting.push({ request, until: this.#env.clock.now() + timeoutMs, cb });
      return;
    }
    const connection = this.#idle.pop() ?? this.#connect(addresses);
    this.#busy.add(connection);
    connection.call(request, timeoutMs, cb);
  }

  #connect(addresses: readonly string[]): Connection {
    return new Connection(this.#env, addresses, this.#traffic, (connection, isOver) => {
      this.#busy.delete(connection);
      const at = this.#idle.indexOf(connection);
      if (isOver && at >= 0) this.#idle.splice(at, 1);
      else if (!isOver && this.#closed) connection.close();
      else if (!isOver) this.#idle.push(connection);
      this.#callWaiting();
    });
  }

  #callWaiting(): void {
    while (this.#busy.size < CONNECTIONS_MAX) {
      const next = this.#waiting.shift();
      if (next === undefined) return;
      const leftMs = next.until - this.#env.clock.now();
      if (leftMs > 0) this.call(next.request, leftMs, next.cb);
      else this.#env.timers.defer(() => next.cb(peerError('ERR_PEER_TIMEOUT', 'no reply in time'), null));
    }
  }

  close(): void {
    this.#closed = true;
    for (const connection of [...this.#idle, ...this.#busy]) connection.close();
  }
}

/** A connection with at most one call at a time. */
class Connection {
  readonly #env: Env;
  readonly #conn: Dial;
  readonly #traffic: Traffic;
  readonly #released: (connection: Connection, isOver: boolean) => void;
  readonly #reader: HttpReader;
  #isOpen = false;
  #isOver = false;
  #isClosingSoon = false;
  #unsent: HttpRequest | null = null;
  #timer: TimerHandle | null = null;
  #cb: HttpCallback | null = null;
  #head: HttpHead | null = null;
  #body: Buffer[] = [];

  /** @param released called after each call, and when the connection has closed */
  constructor(
    env: Env,
    addresses: readonly string[],
    traffic: Traffic,
    released: (connection: Connection, isOver: boolean) => void,
  ) {
    this.#env = env;
    this.#traffic = traffic;
    this.#released = released;
    this.#conn = new Dial(env, addresses);
    this.#reader = new HttpReader({
      onHead: (head) => {
        this.#head = head;
      },
      onBody: (chunk) => this.#body.push(chunk),
      onEnd: () => this.#responseEnded(),
    });
    this.#conn.onOpen = () => {
      this.#isOpen = true;
      if (this.#unsent !== null) this.#send(this.#unsent);
      this.#unsent = null;
    };
    this.#conn.onData = (chunk) => {
      this.#traffic.receivedBytes += chunk.length;
      try {
        if (!this.#isOver) this.#reader.push(chunk);
      } catch (err) {
        if (!(err instanceof RangeError)) throw err;
        this.#fail('ERR_PEER_UNREACHABLE', `not an etcd member: ${err.message}`);
      }
    };
    this.#conn.onClosingSoon = () => {
      this.#isClosingSoon = true;
      if (this.#cb === null) this.close();
    };
    this.#conn.onClose = (err) => {
      this.#reader.closed();
      this.#fail('ERR_PEER_UNREACHABLE', err?.message ?? 'connection lost before a reply');
    };
  }

  call(request: HttpRequest, timeoutMs: number, cb: HttpCallback): void {
    this.#clearTimer();
    this.#cb = cb;
    this.#timer = this.#env.timers.set(timeoutMs, () => this.#fail('ERR_PEER_TIMEOUT', 'no reply in time'));
    if (this.#isOpen) this.#send(request);
    else this.#unsent = request;
  }

  #send({ method, path, headers, body }: HttpRequest): void {
    const chunks = httpMessage(`${method} ${path} HTTP/1.1`, { Host: hostOf(this.#conn.remote), ...headers }, body);
    for (const chunk of chunks) this.#traffic.sentBytes += chunk.length;
    this.#conn.write(chunks);
  }

  #responseEnded(): void {
    const [head, cb, body] = [this.#head, this.#cb, Buffer.concat(this.#body)];
    this.#head = null;
    this.#body = [];
    this.#cb = null;
    if (head === null || cb === null) return this.close();
    this.#clearTimer();
    if (this.#isClosingSoon || head.headers.get('connection')?.toLowerCase() === 'close') this.close();
    else {
      this.#timer = this.#env.timers.set(IDLE_MS, () => this.close());
      this.#released(this, false);
    }
    cb(null, { status: Number(head.line[1]), headers: head.headers, body });
  }

  #fail(code: string, message: string): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#clearTimer();
    this.#conn.destroy();
    this.#released(this, true);
    const cb = this.#cb;
    this.#cb = null;
    cb?.(peerError(code, message), null);
  }

  #clearTimer(): void {
    if (this.#timer !== null) this.#env.timers.clear(this.#timer);
    this.#timer = null;
  }

  close(): void {
    this.#fail('ERR_PEER_UNREACHABLE', 'connection closed');
  }
}
