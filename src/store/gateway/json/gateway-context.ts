import type { Clock, Timers } from '../../../base/util/interfaces/env.js';
import type { Router, Status } from '../../rpc/index.js';
import { Code } from '../../rpc/index.js';
import type { HttpExchange } from '../http.js';
import { httpError } from '../http.js';
import { errorJson, httpStatusOf } from './json-status.js';

export type Headers = Readonly<Record<string, string>>;

/** State shared by all calls of the gateway. */
export interface GatewayContext {
  readonly router: Router;
  readonly clock: Clock;
  readonly timers: Timers;
  /** Largest request, in bytes as protobuf. */
  readonly receiveBytesMax: number;
  /** Whether errors have the format of etcd 3.5. */
  readonly legacyErrors: boolean;
  readonly bodies: BodyBudget;
  readonly open: OpenCalls;
}

/** Bytes of JSON per byte of protobuf: base64 adds a third, and names and white space add more. */
const JSON_FACTOR = 4;
/** Bytes of incomplete bodies over all requests, unless a memory budget allows less. */
const BODIES_MAX = 256 << 20;

/** Counts the bytes held for incomplete bodies. */
export class BodyBudget {
  /** Limit for one body, or for one message of a stream. */
  readonly bytesMax: number;
  readonly #totalMax: () => number;
  #used = 0;

  constructor(receiveBytesMax: number, totalMax = () => BODIES_MAX) {
    this.bytesMax = receiveBytesMax * JSON_FACTOR;
    this.#totalMax = totalMax;
  }

  /** Reserves bytes. @returns false, and reserves nothing, if there is no room */
  take(bytes: number): boolean {
    if (this.#used + bytes > Math.max(this.#totalMax(), this.bytesMax)) return false;
    this.#used += bytes;
    return true;
  }

  give(bytes: number): void {
    this.#used -= bytes;
  }
}

/** The open calls, which a graceful stop waits for. */
export class OpenCalls {
  readonly #calls = new Set<object>();
  #onIdle: (() => void) | null = null;

  add(call: object): void {
    this.#calls.add(call);
  }

  delete(call: object): void {
    if (!this.#calls.delete(call) || this.#calls.size > 0) return;
    this.#onIdle?.();
    this.#onIdle = null;
  }

  /** Calls back once, when no call is left or after `ms`. */
  drain(timers: Timers, ms: number, cb: () => void): void {
    if (this.#calls.size === 0) return cb();
    const timer = timers.set(ms, () => {
      this.#onIdle = null;
      cb();
    });
    this.#onIdle = () => {
      timers.clear(timer);
      cb();
    };
  }
}

/** Sends an error response in the format of grpc-gateway. */
export function refuse(context: GatewayContext, exchange: HttpExchange, cors: Headers, status: Status): void {
  const body = errorJson(status, context.legacyErrors);
  exchange.respond(httpStatusOf(status.code), {
    ...cors,
    'Content-Type': 'application/json',
    ...(status.code === Code.UNAUTHENTICATED ? { 'WWW-Authenticate': status.message } : {}),
    'Content-Length': String(Buffer.byteLength(body)),
  });
  exchange.end(body);
}

/** Answers without reading the rest of the body. */
export function hangUp(exchange: HttpExchange, cors: Headers, status: number, text: string): void {
  const { headers, body } = httpError(status, text);
  exchange.hangUp();
  exchange.respond(status, { ...cors, ...headers, 'Content-Length': String(body.length) });
  exchange.end(body);
}
