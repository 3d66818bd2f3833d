import { setMaxListeners } from 'node:events';
import type { Socket } from 'node:net';
import { isIP } from 'node:net';
import type {
  ChannelCredentials,
  ChannelInterface,
  ClientOptions,
  experimental,
  Client as GrpcClient,
} from '@grpc/grpc-js';
import type { NodeNames } from '../../base/dns/node-names.js';
import { connectTls } from '../../base/pki/x509/connect.js';
import { clearInterval, clearTimeout, performance, setInterval, setTimeout } from '../../base/util/time/real-timers.js';
import { TIMEOUT_MS_MAX } from '../../base/util/time/timeout.js';
import { batchStreamWrites } from './batched-writes.js';
import type { TlsSettings } from './tls.js';

export type Grpc = typeof import('@grpc/grpc-js');
export type GrpcCall = ReturnType<ChannelInterface['createCall']>;

const INT32_MAX = 2147483647;
/** HTTP/2 window in bytes: a round trip carries at most this much. grpc-go's window grows to the same size. */
const FLOW_CONTROL_WINDOW = 16 * 1024 * 1024;
/** Least time between two look-ups of a name. A restarted member may have another address under the same name. */
const LOOKUP_INTERVAL_MS = 1000;
/** A ping waits behind our own requests, which are assumed to leave at 256 kbit/s or more. */
const UPLOAD_BYTES_PER_MS = 32;
const UPLOAD_MS_MAX = 60_000;

/** Scheme of targets that NameResolver resolves, and the channel option that tells it how. */
const SCHEME = 'keel';
const LOOKUP_OPTION = 'keel.lookup';

export interface ChannelOptions {
  /** `dns:host:port` or `unix:path`. */
  readonly target: string;
  /** Null for plain connections. */
  readonly tls: (() => Promise<TlsSettings>) | null;
  /** Which of a name's addresses is tried first, counted round and round. A new channel then reaches another member. */
  readonly firstAddress: number;
  readonly names: NodeNames;
  readonly keepaliveTimeMs: number;
  readonly keepaliveTimeoutMs: number;
  readonly receiveBytesMax?: number | undefined;
}

/**
 * A channel of grpc-js with three of its parts replaced: names are looked up outside libuv's pool, certificates are verified
 * as in Go, and a connection is dropped for silence, not for a ping that waits behind data on a thin line.
 */
export class Channel {
  readonly client: GrpcClient;
  readonly #grpc: Grpc;
  readonly #options: ChannelOptions;
  readonly #sockets = new Set<Socket>();
  readonly #dials = new AbortController();
  #isClosed = false;
  /** Calls in flight, and the size of their requests. */
  #calls = 0;
  #requestBytes = 0;

  constructor(grpc: Grpc, options: ChannelOptions) {
    this.#grpc = grpc;
    this.#options = options;
    const [, bare, name, port = 443] = /^dns:(?:\[(.*)\]|([^:]*))(?::(\d+))?$/.exec(options.target) ?? [];
    const host = bare ?? name ?? 'localhost';
    setMaxListeners(0, this.#dials.signal);
    // A channel that is closed during its back-off dials once more. That dial needs a signal that fires after it has begun:
    // with one that has already fired, net.connect reports an error, and then opens a connection that nobody closes.
    const dialSignal = () => (this.#isClosed ? AbortSignal.timeout(0) : this.#dials.signal);
    // grpc-js passes each address to net.connect, which takes the signal.
    const find = async () =>
      rotated(await options.names.lookup(host), options.firstAddress).map((host) => ({
        host,
        port: Number(port),
        get signal() {
          return dialSignal();
        },
      }));
    const lookup: Lookup = { grpc, find, isFixed: isIP(host) !== 0 };
    grpc.experimental.registerResolver(SCHEME, NameResolver);
    this.client = new grpc.Client(options.target.replace(/^dns:/, `${SCHEME}:`), this.#credentials(host), {
      ...clientOptions(options),
      [LOOKUP_OPTION]: lookup,
    });
    batchStreamWrites(this.client);
  }

  /** Grows while anything arrives. */
  get bytesRead(): number {
    let sum = 0;
    for (const socket of this.#sockets) sum += socket.bytesRead;
    return sum;
  }

  /** Bypasses the methods of grpc-js' Client, which give each call a stack trace, interceptors, and an emitter or a Node stream. */
  createCall(path: string, deadline = Number.POSITIVE_INFINITY): GrpcCall {
    return this.client.getChannel().createCall(path, deadline, null, null, null);
  }

  callStarted(requestBytes: number): void {
    this.#calls++;
    this.#requestBytes += requestBytes;
  }

  callEnded(requestBytes: number): void {
    this.#calls--;
    this.#requestBytes -= requestBytes;
  }

  /** Calls in flight run to their end. An unfinished dial is given up: it would keep the process alive for minutes. */
  close(): void {
    const isReady = this.client.getChannel().getConnectivityState(false) === this.#grpc.connectivityState.READY;
    this.#isClosed = true;
    this.client.close();
    if (!isReady && this.#calls === 0) this.#dials.abort();
  }

  #credentials(host: string): ChannelCredentials {
    const { tls } = this.#options;
    const { ChannelCredentials, CallCredentials } = this.#grpc;
    const connect = (plain: Socket): Promise<experimental.SecureConnectResult> =>
      new Promise((resolve, reject) => {
        this.#watch(plain.on('error', reject));
        if (tls === null) return resolve({ socket: plain, secure: false });
        const closed = () => reject(new Error('Failed to connect'));
        const handshake = ({ trust, ...settings }: TlsSettings) => {
          if (plain.destroyed) return closed();
          const socket = connectTls({ ...settings, socket: plain, host, ALPNProtocols: ['h2'] }, trust);
          socket.once('secureConnect', () => socket.destroyed || resolve({ socket, secure: true }));
          socket.on('error', reject).once('close', closed);
        };
        tls()
          .then(handshake)
          .catch((err) => plain.destroy(err));
      });
    const none = CallCredentials.createEmpty();
    return new (class extends ChannelCredentials {
      _isSecure = (): boolean => tls !== null;
      _equals = (other: ChannelCredentials): boolean => other === this;
      _createSecureConnector = (): experimental.SecureConnector => ({
        connect,
        waitForReady: () => Promise.resolve(),
        getCallCredentials: () => none,
        destroy() {},
      });
    })();
  }

  /** Drops a socket that stays silent after a call, although grpc-js pings. Counts ticks: a blocked process reads nothing. */
  #watch(socket: Socket): void {
    this.#sockets.add(socket);
    socket.once('close', () => this.#sockets.delete(socket));
    const { keepaliveTimeMs, keepaliveTimeoutMs } = this.#options;
    if (keepaliveTimeMs <= 0) return;
    const tickMs = Math.max(10, Math.min(keepaliveTimeoutMs / 4, 500));
    let read = 0;
    let silentMs = 0;
    const timer = setInterval(() => {
      if (socket.bytesRead !== read) silentMs = 0;
      else if (this.#calls > 0 || silentMs > 0) silentMs += tickMs;
      read = socket.bytesRead;
      // Without calls no ping is sent, and nothing is lost by a new connection.
      const answerMs = keepaliveTimeoutMs + Math.min(this.#requestBytes / UPLOAD_BYTES_PER_MS, UPLOAD_MS_MAX);
      if (silentMs > keepaliveTimeMs + (this.#calls > 0 ? answerMs : 0)) socket.destroy();
    }, tickMs).unref();
    socket.once('close', () => clearInterval(timer));
  }
}

/** Rotates the addresses of the preferred family. The others are most often the same machines again, and stay last. */
function rotated(addresses: readonly string[], by: number): string[] {
  const count = addresses.filter((address) => isIP(address) === isIP(addresses[0] as string)).length;
  return [...addresses.slice(by % count, count), ...addresses.slice(0, by % count), ...addresses.slice(count)];
}

interface Lookup {
  readonly grpc: Grpc;
  find(): Promise<{ host: string; port: number }[]>;
  /** The host is an address, so one answer is enough. */
  readonly isFixed: boolean;
}

class NameResolver implements experimental.Resolver {
  readonly #listener: experimental.ResolverListener;
  readonly #lookup: Lookup;
  /** The look-up that is due or in progress. */
  #timer: NodeJS.Timeout | null = null;
  #lastAt = Number.NEGATIVE_INFINITY;

  constructor(_target: experimental.GrpcUri, listener: experimental.ResolverListener, options: ClientOptions) {
    this.#listener = listener;
    this.#lookup = options[LOOKUP_OPTION] as Lookup;
  }

  static getDefaultAuthority(target: experimental.GrpcUri): string {
    return target.path;
  }

  updateResolution(): void {
    const { grpc, find, isFixed } = this.#lookup;
    if (this.#timer !== null || (isFixed && this.#lastAt >= 0)) return;
    const { statusOrFromValue, statusOrFromError } = grpc.experimental;
    const resolve = async (): Promise<void> => {
      const result = await find().then(
        (found) => statusOrFromValue(found.map((address) => ({ addresses: [address] }))),
        ({ message }: Error) =>
          statusOrFromError<never>({ code: grpc.status.UNAVAILABLE, details: `Name resolution failed: ${message}` }),
      );
      if (this.#timer !== timer) return;
      this.#timer = null;
      this.#lastAt = performance.now();
      this.#listener(result, {}, null, '');
    };
    const timer = setTimeout(resolve, Math.max(0, this.#lastAt + LOOKUP_INTERVAL_MS - performance.now())).unref();
    this.#timer = timer;
  }

  /** Also called when the channel falls idle; it may ask again afterwards. */
  destroy(): void {
    if (this.#timer !== null) clearTimeout(this.#timer);
    this.#timer = null;
    this.#lastAt = Number.NEGATIVE_INFINITY;
  }
}

function clientOptions(options: ChannelOptions): ClientOptions {
  return {
    'grpc.max_receive_message_length': Math.min(options.receiveBytesMax ?? INT32_MAX, INT32_MAX),
    'grpc.max_send_message_length': -1,
    'grpc.keepalive_time_ms': Math.min(options.keepaliveTimeMs, TIMEOUT_MS_MAX),
    // Channel judges the silence.
    'grpc.keepalive_timeout_ms': TIMEOUT_MS_MAX,
    'grpc.keepalive_permit_without_calls': 0,
    'grpc.initial_reconnect_backoff_ms': 20,
    'grpc.max_reconnect_backoff_ms': 1000,
    'grpc.use_local_subchannel_pool': 1,
    'grpc.enable_http_proxy': 0,
    'grpc.enable_channelz': 0,
    // The core retries; the channel does not know which calls are idempotent.
    'grpc.enable_retries': 0,
    'grpc-node.flow_control_window': FLOW_CONTROL_WINDOW,
  };
}
