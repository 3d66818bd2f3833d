import type { ClientMonitor, SendQueue } from '../../base/memory/index.js';
import { ClientReader } from '../../base/memory/index.js';
import { RingBuffer } from '../../base/util/collections/ring-buffer.js';
import type { Clock, Timers } from '../../base/util/interfaces/env.js';
import type {
  Status as ClientStatus,
  Connection,
  Dialer,
  Metadata,
  Stream,
  StreamHandlers,
  TransportCall,
  TransportCallOptions,
  UnaryDone,
} from '../../client/index.js';
import type { CallMetrics, Router, Status, StreamRoute, UnaryRoute } from '../rpc/index.js';
import { Code, StreamCall, UnaryCall } from '../rpc/index.js';

/** Bytes that a stream may queue for its client before the member has to wait. */
const AHEAD_BYTES_MAX = 1 << 20;
/** Shown in logs in place of a client's address. */
const REMOTE = 'in-process';

/**
 * Connections to the member in this process. Calls go to the router without a socket, under the same rules as network calls. A call
 * starts at the end of a turn, and its response is delivered after the member's own work, so client and member never run inside each
 * other.
 */
export class LocalDialer implements Dialer, Connection {
  readonly #router: Router;
  readonly #env: { readonly clock: Clock; readonly timers: Timers };
  readonly #receiveBytesMax: number;
  readonly #monitor: ClientMonitor;
  readonly #open = new Set<LocalUnary>();
  /** Set once the member stops. Called when no call is open any more. */
  #onDrained: (() => void) | null = null;
  /** While false, calls are refused as never sent, and clients retry. */
  serving = false;

  /** @param receiveBytesMax largest request, as for gRPC */
  constructor(router: Router, env: { clock: Clock; timers: Timers }, receiveBytesMax: number, monitor: ClientMonitor) {
    this.#monitor = monitor;
    this.#router = router;
    this.#env = env;
    this.#receiveBytesMax = receiveBytesMax;
  }

  dial(): Connection {
    return this;
  }

  /** Does nothing: there is no socket to close. */
  close(): void {}

  /** Refuses new calls from the next turn on. Calls `done` when the open unary calls have ended, or after `graceMs`. */
  drain(graceMs: number, done: () => void): void {
    const { timers } = this.#env;
    // A call that the program has just made may not be here yet: a typed put first awaits its schema.
    timers.defer(() => {
      const finish = (): void => {
        timers.clear(timer);
        this.#onDrained = () => {};
        done();
      };
      const timer = timers.set(graceMs, finish);
      this.#onDrained = finish;
      if (this.#open.size === 0) finish();
    });
  }

  readonly #ended = (call: LocalUnary): void => {
    this.#open.delete(call);
    if (this.#open.size === 0) this.#onDrained?.();
  };

  /** Ends the calls that the stopped member has left unanswered, as the close of a socket would. */
  endOpenCalls(): void {
    for (const call of this.#open) call.refuse({ code: Code.UNAVAILABLE, message: 'etcdserver: server stopped' });
  }

  unary(path: string, request: Buffer, options: TransportCallOptions, done: UnaryDone): TransportCall {
    const route = this.#router.at(path);
    if (route?.kind === 'stream') return this.#single(path, request, options, done);
    const refusal = this.#refusal(path, request.length);
    if (refusal !== null || route?.kind !== 'unary') return this.#refuse((status) => done(status, null), refusal);
    const deadline = options.timeoutMs > 0 ? this.#env.clock.now() + options.timeoutMs : 0;
    const call = new LocalUnary(
      this.#router.callMetrics(route),
      request,
      deadline,
      options.metadata,
      done,
      this.#ended,
    );
    this.#open.add(call);
    this.#env.timers.defer(() => call.start(this.#router, route));
    return call;
  }

  stream(path: string, options: TransportCallOptions, handlers: StreamHandlers): Stream {
    const route = this.#router.at(path);
    const refusal = this.#refusal(path, 0);
    if (refusal !== null || route?.kind !== 'stream') {
      const { cancel } = this.#refuse((status) => handlers.end(status), refusal);
      return { send() {}, finish() {}, cancel, pause() {}, resume() {} };
    }
    const call = new LocalStream(this.#router.callMetrics(route), options.metadata, handlers, this.#monitor);
    this.#env.timers.defer(() => call.start(this.#router, route));
    return call.client;
  }

  /** Makes a unary call to an rpc that the router treats as a stream (Lock, Campaign). */
  #single(path: string, request: Buffer, options: TransportCallOptions, done: UnaryDone): TransportCall {
    let response: Buffer | null = null;
    const stream = this.stream(path, options, {
      message: (reply) => {
        response = reply;
      },
      end: (status) => done(status, status.code === Code.OK ? response : null),
    });
    stream.send(request);
    stream.finish();
    return stream;
  }

  #refusal(path: string, bytes: number): ClientStatus | null {
    if (!this.serving || this.#onDrained !== null) {
      return { code: Code.UNAVAILABLE, message: 'the member serves no clients now', sent: false };
    }
    const route = this.#router.at(path);
    if (route === undefined) return toClient(this.#router.unknown(path));
    const max = this.#receiveBytesMax;
    if (bytes <= max) return null;
    const message = `grpc: received message larger than max (${bytes} vs. ${max})`;
    return toClient({ code: Code.RESOURCE_EXHAUSTED, message });
  }

  #refuse(tell: (status: ClientStatus) => void, refusal: ClientStatus | null): TransportCall {
    const status = refusal ?? toClient({ code: Code.INTERNAL, message: 'the rpc takes no stream' });
    let cancelled = false;
    this.#env.timers.defer(() => {
      if (!cancelled) tell(status);
    });
    return {
      cancel: () => {
        cancelled = true;
      },
    };
  }
}

class LocalUnary extends UnaryCall implements TransportCall {
  readonly request: Buffer;
  readonly deadline: number;
  readonly #metadata: Metadata | null;
  readonly #done: UnaryDone;
  readonly #onEnd: (call: LocalUnary) => void;
  readonly #callMetrics: CallMetrics;
  /** When the member received the call, or -1 if it has not received it yet. */
  #startedAt = -1;
  #over = false;
  #cancelled = false;

  constructor(
    callMetrics: CallMetrics,
    request: Buffer,
    deadline: number,
    metadata: Metadata | null,
    done: UnaryDone,
    onEnd: (call: LocalUnary) => void,
  ) {
    super();
    this.#onEnd = onEnd;
    this.#callMetrics = callMetrics;
    this.request = request;
    this.deadline = deadline;
    this.#metadata = metadata;
    this.#done = done;
  }

  start(router: Router, route: UnaryRoute): void {
    if (this.#over) return;
    this.#startedAt = this.#callMetrics.start();
    this.#callMetrics.take(this.request);
    router.unary(route, this);
  }

  override get isOver(): boolean {
    return this.#over;
  }

  override get remote(): string {
    return REMOTE;
  }

  metadata(name: string): string | undefined {
    return this.#metadata?.[name];
  }

  reply(response: Buffer): void {
    if (this.#over) return;
    this.#callMetrics.give(response.length);
    this.#end(OK, response);
  }

  refuse(status: Status): void {
    this.#end(toClient(status), null);
  }

  /** Cancels the call. The client also calls this method when its timeout expires. */
  cancel(): void {
    this.#cancelled = true;
    this.#end(CANCELLED, null);
  }

  #end(status: ClientStatus, response: Buffer | null): void {
    if (this.#over) return;
    this.#over = true;
    this.#onEnd(this);
    if (this.#startedAt >= 0) this.#callMetrics.endUnary(status, this.#startedAt, this, response?.length ?? 0);
    queueMicrotask(() => {
      if (!this.#cancelled) this.#done(status, response);
    });
  }
}

/** Member's side of a stream; `client` is the other side. */
class LocalStream extends StreamCall implements SendQueue {
  readonly deadline = 0;
  readonly client: Stream;
  readonly #metadata: Metadata | null;
  readonly #handlers: StreamHandlers;
  readonly #callMetrics: CallMetrics;
  #startedAt = -1;
  readonly #requests = new RingBuffer<Buffer>(4);
  /** The client has ended its side. */
  #finished = false;
  /** The member waits for a message. */
  #wanted = false;
  readonly #responses = new RingBuffer<Buffer>(4);
  pendingBytes = 0;
  progressBytes = 0;
  readonly countsOnlyUnderPressure = true;
  readonly #reader = new ClientReader(this);
  readonly #monitor: ClientMonitor;
  /** The member waits until the client has read more. */
  #full = false;
  #paused = false;
  #flushing = false;
  /** Result of the stream, set when either side ends it. */
  #status: ClientStatus | null = null;
  /** The client gets no more events. */
  #silent = false;

  constructor(callMetrics: CallMetrics, metadata: Metadata | null, handlers: StreamHandlers, monitor: ClientMonitor) {
    super();
    this.#monitor = monitor;
    this.#callMetrics = callMetrics;
    this.#metadata = metadata;
    this.#handlers = handlers;
    this.client = {
      send: (request) => {
        if (this.#finished || this.#status !== null) return;
        this.#requests.push(request);
        this.#giveSoon();
      },
      finish: () => {
        this.#finished = true;
        this.#giveSoon();
      },
      cancel: () => {
        this.#silent = true;
        this.#discard(CANCELLED);
      },
      pause: () => {
        this.#paused = true;
      },
      resume: () => {
        this.#paused = false;
        this.#flushSoon();
      },
    };
  }

  start(router: Router, route: StreamRoute): void {
    if (this.#status !== null) return;
    this.#startedAt = this.#callMetrics.start();
    router.stream(route, this);
  }

  override get remote(): string {
    return REMOTE;
  }

  metadata(name: string): string | undefined {
    return this.#metadata?.[name];
  }

  read(): void {
    this.#wanted = true;
    this.#giveSoon();
  }

  send(message: Buffer): boolean {
    if (this.#status !== null) return true;
    this.#callMetrics.give(message.length);
    this.trace?.sent(message);
    this.#responses.push(message);
    this.pendingBytes += message.length;
    this.#full ||= this.pendingBytes > AHEAD_BYTES_MAX;
    if (this.#full) this.#monitor.track(this.#reader);
    this.#flushSoon();
    return !this.#full;
  }

  end(status: Status): void {
    if (this.#status !== null) return;
    this.#status = status.code === Code.OK ? OK : toClient(status);
    if (this.#startedAt >= 0) this.#callMetrics.end(status.code, this.#startedAt);
    this.trace?.ended(status);
    this.#flushSoon();
    this.over();
  }

  override get reader(): ClientReader {
    return this.#reader;
  }

  evict(): void {
    // Replace any earlier status with an error, or the client would mistake the truncated stream for a complete one.
    if (this.#status !== null) this.#status = UNREAD;
    this.#discard(UNREAD);
  }

  #discard(status: Status): void {
    this.#responses.clear();
    this.pendingBytes = 0;
    this.end(status);
  }

  #giveSoon(): void {
    if (this.#wanted && (this.#requests.length > 0 || this.#finished)) queueMicrotask(() => this.#give());
  }

  /** Delivers one message, if it is still wanted. */
  #give(): void {
    if (!this.#wanted || this.#status !== null) return;
    const message = this.#requests.shift();
    if (message === undefined && !this.#finished) return;
    this.#wanted = false;
    if (message === undefined) return this.handlers.onHalfClose();
    this.#callMetrics.take(message);
    this.trace?.received(message);
    this.handlers.onMessage(message);
  }

  #flushSoon(): void {
    if (this.#flushing) return;
    this.#flushing = true;
    queueMicrotask(() => this.#flush());
  }

  #flush(): void {
    this.#flushing = false;
    while (!this.#paused && !this.#silent) {
      const message = this.#responses.shift();
      if (message === undefined) break;
      this.pendingBytes -= message.length;
      this.progressBytes += message.length;
      this.#handlers.message(message);
    }
    if (this.#silent || this.#responses.length > 0) return;
    if (this.#status !== null) {
      this.#silent = true;
      this.#handlers.end(this.#status);
    } else if (this.#full) {
      this.#full = false;
      this.handlers.onDrain();
    }
  }
}

const OK: ClientStatus = { code: Code.OK, message: '', sent: true };
const UNREAD: ClientStatus = { code: Code.UNAVAILABLE, message: 'keel: the client has stopped reading', sent: true };
const CANCELLED: ClientStatus = { code: Code.CANCELLED, message: 'context canceled', sent: true };

function toClient({ code, message }: Status): ClientStatus {
  return { code, message, sent: true };
}
