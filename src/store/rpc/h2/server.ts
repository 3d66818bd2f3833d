import type { Socket as NetSocket } from 'node:net';
import type { GrpcHandler, Handlers, HttpListener, HttpRequest, Limits, Socket } from '../../../base/h2/index.js';
import { LIMITS, NO_PING_RULE, NodeSocket, H2Server as Server } from '../../../base/h2/index.js';
import { poolsOf } from '../../../base/memory/index.js';
import type { Clock, Timers } from '../../../base/util/interfaces/env.js';
import type { Logger } from '../../../base/util/interfaces/log.js';
import { nullLogger } from '../../../base/util/interfaces/log.js';
import type { CallMetrics } from '../interceptors/call-metrics.js';
import type { Router } from '../router.js';
import type { StreamRoute, UnaryRoute } from '../services/route.js';
import { H2Stream, H2Unary } from './call.js';
import type { GrpcServerOptions } from './options.js';
import { GRPC_DEFAULTS } from './options.js';

/**
 * Receive windows, in bytes. The largest request needs no round trip for a window update. Half of the connection window is always open,
 * which is as much as gRPC for Go keeps open of its largest window, 16 MiB.
 */
const STREAM_WINDOW_MIN = 1 << 20;
const STREAM_WINDOW_MAX = 16 << 20;
const CONNECTION_WINDOW = 24 << 20;
/** Requests that wait for memory each hold up to one stream window. Under a memory budget, the window is sized for this many of them. */
const UNADMITTED_REQUESTS = 4096;
const UNADMITTED_BYTES_MIN = 16 << 10;

/** The cost of a new connection is charged to its first call, because only a call identifies the user. */
const FIRST_STREAM = 1;

/** Serves the router's rpcs over HTTP/2. */
export class H2GrpcServer {
  readonly #server: Server;
  readonly #limits: () => Limits;

  /** @param http handles requests other than gRPC, on ports that serve both */
  constructor(
    router: Router,
    env: { clock: Clock; timers: Timers; log?: Logger },
    options: GrpcServerOptions = GRPC_DEFAULTS,
    http?: (request: HttpRequest) => HttpListener,
  ) {
    const handlers: Handlers = {
      lookup: (path) => handlerOf(router, path),
      ...(http === undefined ? {} : { http }),
    };
    const log = (env.log ?? nullLogger).with({ caller: 'store/rpc/h2/server.ts' });
    // etcd serves a port that has both gRPC and HTTP with Go's HTTP/2 server.
    this.#limits = () => ({ ...limitsOf(options), ...(http === undefined ? {} : NO_PING_RULE) });
    this.#server = new Server({
      admission: options.memory?.admission,
      monitor: options.memory?.clients,
      handlers,
      clock: env.clock,
      timers: env.timers,
      onCutOff: (cutOff) => router.cutOffs.note(cutOff, log, env.clock.now()),
      onError: router.failed,
      limits: this.#limits(),
    });
  }

  /** Called for every new connection, before its protocol is known. */
  connecting(): void {
    this.#server.connecting();
  }

  /** Serves a connection. Bytes read before must have been put back with unshift(). */
  accept(socket: NetSocket, certificateName = ''): { drain(): void } {
    return this.serve(new NodeSocket(socket, certificateName));
  }

  /** Serves a connection of any kind, such as a simulated one. */
  serve(socket: Socket): { drain(): void } {
    // The memory budget may have changed.
    this.#server.limits = this.#limits();
    return this.#server.accept(socket);
  }

  /** Announces a `flush` in this turn. */
  expectFlush(): void {
    this.#server.expectFlush();
  }

  /** Sends the responses made so far. */
  flush(): void {
    this.#server.flush();
  }

  /** Sends GOAWAY to clients, and calls back after the last call, or after `ms`. */
  drain(ms: number, cb: () => void): void {
    this.#server.close(ms, cb);
  }
}

function limitsOf({ memory, receiveBytesMax, ...flags }: GrpcServerOptions): Limits {
  const { buffer, burst } = memory?.pools ?? poolsOf({});
  const streamWindow = Math.min(Math.max(receiveBytesMax, STREAM_WINDOW_MIN), STREAM_WINDOW_MAX);
  const unadmittedBytes = Math.max(Math.ceil(burst / UNADMITTED_REQUESTS), UNADMITTED_BYTES_MIN);
  // While a connection is paused, up to a window of bytes waits in the kernel, and counts against the memory limit.
  const connectionWindow = Math.max(Math.floor(burst / 16), STREAM_WINDOW_MIN);
  // The largest request must fit, however small the budget is.
  const serverBytesMax = Math.max(Math.min(burst, LIMITS.serverBytesMax), 4 * receiveBytesMax);
  return {
    ...LIMITS,
    ...flags,
    messageBytesMax: receiveBytesMax,
    streamWindowBytes: Math.min(streamWindow, unadmittedBytes),
    connectionWindowBytes: Math.min(connectionWindow, CONNECTION_WINDOW),
    connectionPendingBytesMax: buffer / 2,
    holdCallsBytes: buffer,
    unreadBytesMax: buffer,
    partialBytesMax: serverBytesMax / 2,
    serverBytesMax,
  };
}

function handlerOf(router: Router, path: string): GrpcHandler {
  const route = router.at(path);
  switch (route?.kind) {
    case 'unary':
      return new UnaryHandler(router, route);
    case 'stream':
      return new StreamHandler(router, route);
    case undefined:
      return { kind: 'refused', status: router.unknown(path) };
  }
}

class UnaryHandler {
  readonly kind = 'unary';
  readonly #router: Router;
  readonly #route: UnaryRoute;
  readonly #callMetrics: CallMetrics;

  constructor(router: Router, route: UnaryRoute) {
    this.#callMetrics = router.callMetrics(route);
    this.#router = router;
    this.#route = route;
  }

  onCall(call: ConstructorParameters<typeof H2Unary>[0]): void {
    this.#callMetrics.take(call.request);
    const unary = new H2Unary(call, this.#callMetrics);
    this.#router.unary(this.#route, unary);
    if (call.id === FIRST_STREAM) unary.meter?.add('connection', 1);
  }
}

class StreamHandler {
  readonly kind = 'stream';
  readonly #router: Router;
  readonly #route: StreamRoute;
  readonly #callMetrics: CallMetrics;

  constructor(router: Router, route: StreamRoute) {
    this.#callMetrics = router.callMetrics(route);
    this.#router = router;
    this.#route = route;
  }

  onOpen(call: ConstructorParameters<typeof H2Stream>[0]): H2Stream {
    const stream = new H2Stream(call, this.#callMetrics);
    stream.isFirstOfConnection = call.id === FIRST_STREAM;
    this.#router.stream(this.#route, stream);
    if (stream.isFirstOfConnection) stream.meter?.add('connection', 1);
    return stream;
  }
}
