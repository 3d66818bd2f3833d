import { createRequire } from 'node:module';
import type { Metadata as GrpcMetadata } from '@grpc/grpc-js';
import { clientNames } from '../../base/dns/own-resolver.js';
import { RingBuffer } from '../../base/util/collections/ring-buffer.js';
import { clearImmediate, performance, setImmediate } from '../../base/util/time/real-timers.js';
import { TIMEOUT_MS_MAX } from '../../base/util/time/timeout.js';
import type { Status } from '../core/status.js';
import { GrpcCode, makeStatus, OK } from '../core/status.js';
import type {
  Call,
  CallOptions,
  Connection,
  Dialer,
  Metadata,
  Stream,
  StreamHandlers,
  UnaryDone,
} from '../core/transport.js';
import { connectError } from './connect-error.js';
import { parseEndpoint, withoutUser } from './endpoint.js';
import type { ChannelOptions, Grpc, GrpcCall } from './grpc-channel.js';
import { Channel } from './grpc-channel.js';
import { sendUnary } from './grpc-unary.js';
import loader from './load-grpc.cjs';
import type { PemSource, TlsOptions } from './tls.js';
import { checkTls, tlsSettings } from './tls.js';

/** Largest request, as in etcd's client (client/v3/options.go). */
export const REQUEST_BYTES_MAX = 2 * 1024 * 1024;
/** An attempt to connect that has taken this long begins again, with a new look-up. The time is grpc-go's. */
const CONNECT_MS = 20_000;

/** Options of a GrpcDialer. A KeelClient derives them from its own options. */
export interface GrpcDialerOptions {
  /** Timeout of a connection attempt; its requests then go to another endpoint. */
  readonly dialTimeoutMs: number;
  /** Idle time after which a connection with requests in flight is pinged; etcd rejects less than 5 s. */
  readonly keepaliveTimeMs: number;
  /** Further silence after which the connection is dropped. */
  readonly keepaliveTimeoutMs: number;
  readonly requestBytesMax: number;
  /** Largest accepted response. Default 2 GiB. */
  readonly receiveBytesMax?: number | undefined;
  readonly tls: TlsOptions<PemSource> | null;
}

/** Connects with the package grpc-js, which is loaded for the first connection. */
export class GrpcDialer implements Dialer {
  readonly #options: GrpcDialerOptions;
  readonly #tls: ChannelOptions['tls'];
  /** Number of connections that were made to each endpoint. */
  readonly #dials = new Map<string, number>();

  /** @throws TypeError for invalid certificates */
  constructor(options: GrpcDialerOptions) {
    checkTls(options.tls ?? {});
    this.#tls = tlsSettings(options.tls ?? {});
    this.#options = options;
  }

  /** Returns a connection to one endpoint. If the endpoint is malformed, every request on that connection fails. */
  dial(endpoint: string): Connection {
    try {
      const { target, secure } = parseEndpoint(endpoint, this.#options.tls !== null);
      const isSecure = secure ?? this.#options.tls !== null;
      const tls = isSecure ? this.#tls : null;
      const firstAddress = this.#dials.get(endpoint) ?? 0;
      this.#dials.set(endpoint, firstAddress + 1);
      const options = { ...this.#options, target, tls, firstAddress, names: clientNames() };
      return new GrpcConnection(loadGrpc(), withoutUser(endpoint), options);
    } catch (err) {
      return new FailedConnection(makeStatus(GrpcCode.UNAVAILABLE, (err as Error).message, { sent: false }));
    }
  }
}

/** Fails each call with the reason why the endpoint is invalid. */
class FailedConnection implements Connection {
  readonly #status: Status;

  constructor(status: Status) {
    this.#status = status;
  }

  unary(_path: string, _request: Buffer, _options: CallOptions, done: UnaryDone): Call {
    const timer = setImmediate(done, this.#status, null);
    return { cancel: () => clearImmediate(timer) };
  }

  stream(_path: string, _options: CallOptions, handlers: StreamHandlers): Stream {
    const timer = setImmediate(() => handlers.end(this.#status));
    return { cancel: () => clearImmediate(timer), send() {}, finish() {}, pause() {}, resume() {} };
  }

  close(): void {}
}

interface GrpcSource {
  load(): Grpc;
  loaded?: Grpc;
  /** The wall clock by which this copy of grpc-js judges deadlines. */
  now(): number;
}

const installed: GrpcSource = {
  load: () => (loader as (requireBuiltin: NodeJS.Require) => Grpc)(createRequire(process.execPath)),
  now: () => Date.now(),
};

/** The replacement is global, so that it also reaches the clients of the small package. */
const REPLACEMENT = Symbol.for('keel.grpc');
const globals = globalThis as { [REPLACEMENT]?: GrpcSource };

/** @internal gives later connections another copy of grpc-js: keel/testing has one that fake timers do not stop */
export function useGrpc(load: () => Grpc, now: () => number): void {
  globals[REPLACEMENT] = { load, now };
}

function loadGrpc(): Grpc {
  const source = globals[REPLACEMENT] ?? installed;
  source.loaded ??= source.load();
  return source.loaded;
}

function grpcNow(): number {
  return (globals[REPLACEMENT] ?? installed).now();
}

type ConnectionOptions = Omit<GrpcDialerOptions, 'tls'> & ChannelOptions;

/** A call that waits for the connection. */
interface Waiting {
  start(): void;
  /** Ends the call, which was never sent. */
  refuse(status: Status): void;
}

/**
 * Connection with one channel. Calls wait here, not in the channel, until it is ready: a call refused here was
 * certainly never sent, so even a write can be retried.
 */
class GrpcConnection implements Connection {
  readonly #grpc: Grpc;
  readonly #options: ConnectionOptions;
  /** As configured, for messages. */
  readonly #endpoint: string;
  #channel: Channel;
  /** Time of the first call that has found this channel unready since it was last ready; null for none. */
  #unreadyAt: number | null = null;
  readonly #requireLeader: GrpcMetadata;
  readonly #waiting = new Set<Waiting>();
  #dialDeadline = 0;
  #watchingState = false;
  #closed = false;

  constructor(grpc: Grpc, endpoint: string, options: ConnectionOptions) {
    this.#grpc = grpc;
    this.#options = options;
    this.#endpoint = endpoint;
    this.#channel = new Channel(grpc, options);
    this.#requireLeader = new grpc.Metadata();
    this.#requireLeader.set('hasleader', 'true');
  }

  unary(path: string, request: Buffer, options: CallOptions, done: UnaryDone): Call {
    const tooLarge = this.#checkSize(request);
    if (tooLarge !== null) {
      setImmediate(done, tooLarge, null);
      return NO_CALL;
    }
    const call = new GrpcUnary(this, path, request, options, done);
    this.#whenReady(call);
    return call;
  }

  stream(path: string, options: CallOptions, handlers: StreamHandlers): Stream {
    const stream = new GrpcStream(this, path, options, handlers);
    this.#whenReady(stream);
    return stream;
  }

  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#channel.close();
    this.#options.names.close();
    for (const call of [...this.#waiting]) call.refuse(makeStatus(GrpcCode.CANCELLED, CLOSING, { sent: false }));
    this.#waiting.clear();
  }

  get bytesRead(): number {
    return this.#channel.bytesRead;
  }

  /** @internal for the calls */
  get channel(): Channel {
    return this.#channel;
  }

  /** @internal for the calls */
  metadata(from: Metadata | null): GrpcMetadata {
    if (from === null) return new this.#grpc.Metadata();
    if (from.token === undefined && from.hasleader === 'true') return this.#requireLeader.clone();
    const metadata = new this.#grpc.Metadata();
    for (const [name, value] of Object.entries(from)) metadata.set(name, value);
    return metadata;
  }

  /** @internal replaces grpc-js' texts by grpc-go's, which etcd's users know */
  status({ code, details, metadata }: { code: number; details: string; metadata?: GrpcMetadata }): Status {
    if (code === GrpcCode.OK) return OK;
    const [limit] = metadata?.get('keel-limit') ?? [];
    if (limit !== undefined) return { ...makeStatus(code, details), limit: Number(limit) };
    if (code === GrpcCode.DEADLINE_EXCEEDED && details.startsWith('Deadline exceeded')) {
      return makeStatus(code, 'context deadline exceeded');
    }
    // Node may end the streams of a lost connection with CANCEL. The calls that we cancel ourselves never come here.
    if (code === GrpcCode.CANCELLED && details === 'Call cancelled') {
      return makeStatus(GrpcCode.UNAVAILABLE, 'Connection dropped');
    }
    // Node opens no stream on a connection whose server has said GOAWAY.
    if (code === GrpcCode.INTERNAL && details.startsWith('Failed to start HTTP/2 stream')) {
      return makeStatus(GrpcCode.UNAVAILABLE, details, { sent: false });
    }
    // Node 24 fails the write of a large request before grpc-js sees that the server has refused its stream.
    if (code === GrpcCode.UNAVAILABLE && /^Write error: .*NGHTTP2_REFUSED_STREAM$/.test(details)) {
      return makeStatus(code, 'Stream refused by server', { sent: false });
    }
    if (code !== GrpcCode.UNAVAILABLE || !NEVER_SENT.test(details)) return makeStatus(code, details);
    return makeStatus(code, connectError(details, this.#endpoint, this.#options.tls !== null), { sent: false });
  }

  /** @internal removes a cancelled call from the queue */
  forget(call: Waiting): void {
    this.#waiting.delete(call);
  }

  #checkSize(request: Buffer): Status | null {
    const max = this.#options.requestBytesMax;
    if (request.length <= max) return null;
    const text = `trying to send message larger than max (${request.length} vs. ${max})`;
    return makeStatus(GrpcCode.RESOURCE_EXHAUSTED, text);
  }

  #whenReady(call: Waiting): void {
    if (this.#closed) {
      setImmediate(() => call.refuse(makeStatus(GrpcCode.CANCELLED, CLOSING, { sent: false })));
      return;
    }
    const { READY, TRANSIENT_FAILURE } = this.#grpc.connectivityState;
    let state = this.#channel.client.getChannel().getConnectivityState(true);
    if (state === READY) this.#unreadyAt = null;
    else if (this.#restartIfStuck()) state = this.#channel.client.getChannel().getConnectivityState(true);
    // In a failed state the channel refuses the call with the reason.
    if (state === READY || state === TRANSIENT_FAILURE) {
      call.start();
      return;
    }
    this.#waiting.add(call);
    if (this.#watchingState) return;
    this.#watchingState = true;
    this.#dialDeadline = grpcNow() + Math.min(this.#options.dialTimeoutMs, TIMEOUT_MS_MAX);
    this.#watchState(state);
  }

  /** grpc-js sets no limit to a dial or a handshake, and a member that vanished in one may be back at another address. */
  #restartIfStuck(): boolean {
    this.#unreadyAt ??= performance.now();
    if (this.#watchingState || performance.now() - this.#unreadyAt < CONNECT_MS) return false;
    this.#channel.close();
    this.#channel = new Channel(this.#grpc, this.#options);
    this.#unreadyAt = performance.now();
    return true;
  }

  #watchState(state: number): void {
    this.#channel.client.getChannel().watchConnectivityState(state, this.#dialDeadline, (err) => {
      if (this.#closed) return;
      const { READY, TRANSIENT_FAILURE } = this.#grpc.connectivityState;
      const now = this.#channel.client.getChannel().getConnectivityState(true);
      if (now !== READY && now !== TRANSIENT_FAILURE && !err) {
        this.#watchState(now);
        return;
      }
      this.#watchingState = false;
      if (now === READY) this.#unreadyAt = null;
      const waiting = [...this.#waiting];
      this.#waiting.clear();
      const late = `no connection to ${this.#endpoint} within ${this.#options.dialTimeoutMs} ms`;
      for (const call of waiting) {
        if (err) call.refuse(makeStatus(GrpcCode.UNAVAILABLE, late, { sent: false }));
        else call.start();
      }
    });
  }
}

const CLOSING = 'grpc: the client connection is closing';

const NO_CALL: Call = { cancel() {} };

class GrpcUnary implements Call, Waiting {
  readonly #connection: GrpcConnection;
  readonly #path: string;
  readonly #request: Buffer;
  readonly #options: CallOptions;
  readonly #done: UnaryDone;
  readonly #startedAt = grpcNow();
  #call: { cancel(): void } | null = null;
  /** Set once the answer has begun. */
  #answeredBy: Channel | null = null;
  #bytesRead = 0;
  #over = false;

  constructor(connection: GrpcConnection, path: string, request: Buffer, options: CallOptions, done: UnaryDone) {
    this.#connection = connection;
    this.#path = path;
    this.#request = request;
    this.#options = options;
    this.#done = done;
  }

  start(): void {
    const { timeoutMs, metadata } = this.#options;
    const { channel } = this.#connection;
    this.#call = sendUnary(channel, {
      path: this.#path,
      message: this.#request,
      metadata: this.#connection.metadata(metadata),
      deadline: timeoutMs > 0 ? this.#startedAt + timeoutMs : Number.POSITIVE_INFINITY,
      onHeaders: () => (this.#answeredBy = channel),
      onEnd: (status, reply) => {
        channel.callEnded(this.#request.length);
        if (this.#over) return;
        this.#over = true;
        this.#done(this.#connection.status(status), reply);
      },
    });
    channel.callStarted(this.#request.length);
  }

  isReceiving(): boolean {
    const before = this.#bytesRead;
    this.#bytesRead = this.#answeredBy?.bytesRead ?? 0;
    return this.#bytesRead > before;
  }

  refuse(status: Status): void {
    if (this.#over) return;
    this.#over = true;
    this.#done(status, null);
  }

  cancel(): void {
    if (this.#over) return;
    this.#over = true;
    this.#connection.forget(this);
    this.#call?.cancel();
  }
}

class GrpcStream implements Stream, Waiting {
  readonly #connection: GrpcConnection;
  readonly #path: string;
  readonly #options: CallOptions;
  readonly #handlers: StreamHandlers;
  #call: GrpcCall | null = null;
  /** Requests that wait for the connection, or for the previous write: grpc-js takes one at a time. */
  readonly #requests = new RingBuffer<Buffer>(4);
  #isWriting = false;
  #isReading = false;
  #isPaused = false;
  #finished = false;
  #isHalfClosed = false;
  #over = false;

  constructor(connection: GrpcConnection, path: string, options: CallOptions, handlers: StreamHandlers) {
    this.#connection = connection;
    this.#path = path;
    this.#options = options;
    this.#handlers = handlers;
  }

  start(): void {
    const { channel } = this.#connection;
    this.#call = channel.createCall(this.#path);
    channel.callStarted(0);
    this.#call.start(this.#connection.metadata(this.#options.metadata), {
      onReceiveMetadata() {},
      onReceiveMessage: (reply: Buffer) => {
        this.#isReading = false;
        if (!this.#over) this.#handlers.message(reply);
        this.#read();
      },
      // grpc-js holds back an OK until all messages have been read.
      onReceiveStatus: (status) => {
        channel.callEnded(0);
        this.refuse(this.#connection.status(status));
      },
    });
    this.#read();
    this.#write();
  }

  refuse(status: Status): void {
    if (this.#over) return;
    this.#over = true;
    this.#handlers.end(status);
  }

  send(request: Buffer): void {
    if (this.#over || this.#finished) return;
    this.#requests.push(request);
    this.#write();
  }

  finish(): void {
    if (this.#finished) return;
    this.#finished = true;
    this.#write();
  }

  cancel(): void {
    if (this.#over) return;
    this.#over = true;
    this.#connection.forget(this);
    this.#call?.cancelWithStatus(GrpcCode.CANCELLED, 'Cancelled on client');
  }

  pause(): void {
    this.#isPaused = true;
  }

  resume(): void {
    this.#isPaused = false;
    this.#read();
  }

  #read(): void {
    if (this.#call === null || this.#over || this.#isReading || this.#isPaused) return;
    this.#isReading = true;
    this.#call.startRead();
  }

  #write(): void {
    if (this.#call === null || this.#over || this.#isHalfClosed) return;
    const request = this.#isWriting ? undefined : this.#requests.shift();
    if (request !== undefined) {
      this.#isWriting = true;
      this.#call.sendMessageWithContext({ callback: this.#written }, request);
    }
    // The end leaves together with the last request.
    this.#isHalfClosed = this.#finished && this.#requests.length === 0;
    if (this.#isHalfClosed) this.#call.halfClose();
  }

  readonly #written = (): void => {
    this.#isWriting = false;
    this.#write();
  };
}

const NEVER_SENT =
  /^(?:No connection established|Name resolution failed|Channel closed before call started$|Stream refused by server$)/;
