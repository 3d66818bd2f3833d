import type { Clock, Timers } from '../../../base/util/interfaces/env.js';
import { RPCS } from '../../../base/wire/index.js';
import type { Router, Status, StreamRoute, UnaryRoute } from '../../rpc/index.js';
import { Code } from '../../rpc/index.js';
import type { HttpExchange } from '../http.js';
import type { GatewayContext, Headers } from './gateway-context.js';
import { BodyBudget, hangUp, OpenCalls, refuse } from './gateway-context.js';
import { BodyCollector } from './json-body.js';
import { JsonStream } from './json-stream.js';
import { timeoutOf } from './metadata.js';

export interface JsonGatewayOptions {
  /** Largest request in bytes as protobuf: the same limit as for gRPC. */
  readonly receiveBytesMax: number;
  /** Bytes of all bodies that are being read. Default 256 MiB. */
  readonly bodiesBytesMax?: () => number;
  /** Whether errors have the format of etcd 3.5; default false. */
  readonly legacyErrors?: boolean;
}

const NOT_FOUND: Status = { code: Code.NOT_FOUND, message: 'Not Found' };
const NOT_ALLOWED: Status = { code: Code.UNIMPLEMENTED, message: 'Method Not Allowed' };

/**
 * JSON gateway, compatible with etcd's: each path is an rpc, and the HTTP bodies are its request and its response. Like any transport, it
 * creates a call object for each request and passes that to the router.
 */
export class JsonGateway {
  readonly #routes = new Map<string, UnaryRoute | StreamRoute>();
  readonly #context: GatewayContext;

  constructor(router: Router, env: { clock: Clock; timers: Timers }, options: JsonGatewayOptions) {
    this.#context = {
      router,
      clock: env.clock,
      timers: env.timers,
      receiveBytesMax: options.receiveBytesMax,
      legacyErrors: options.legacyErrors ?? false,
      bodies: new BodyBudget(options.receiveBytesMax, options.bodiesBytesMax),
      open: new OpenCalls(),
    };
    for (const rpc of RPCS) {
      const route = router.at(rpc.path);
      if (route === undefined) continue;
      for (const path of rpc.gateway) this.#routes.set(path, route);
    }
  }

  /** @param path a cleaned path below /v3/ @param cors headers for every response */
  handle(exchange: HttpExchange, path: string, cors: Headers): void {
    const context = this.#context;
    const route = this.#routes.get(path);
    if (route === undefined) return refuse(context, exchange, cors, NOT_FOUND);
    if (exchange.method !== 'POST') return refuse(context, exchange, cors, NOT_ALLOWED);
    const timeout = timeoutOf(exchange);
    if (typeof timeout === 'string') {
      return refuse(context, exchange, cors, { code: Code.INVALID_ARGUMENT, message: timeout });
    }
    const deadline = timeout === null ? 0 : context.clock.now() + timeout;
    const call = { context, exchange, cors, deadline };
    if (route.kind === 'stream' && route.rpc.clientStreaming) new JsonStream(call, route).open();
    else if (Number(exchange.header('content-length') ?? 0) > context.bodies.bytesMax) tooLarge(exchange, cors);
    else new BodyCollector(call, route).start();
  }

  /** Calls back when no call is open, or after `ms`. */
  drain(ms: number, cb: () => void): void {
    this.#context.open.drain(this.#context.timers, ms, cb);
  }
}

function tooLarge(exchange: HttpExchange, cors: Headers): void {
  hangUp(exchange, cors, 413, '413 Request Entity Too Large');
}
