import type { Rpc } from '../../../base/wire/index.js';
import type { Status, StreamRoute, UnaryRoute } from '../../rpc/index.js';
import { Code } from '../../rpc/index.js';
import type { ExchangeListener } from '../http.js';
import { BodyTimer } from './body-timer.js';
import { JsonSplitter } from './codec/splitter.js';
import { hangUp, refuse } from './gateway-context.js';
import type { JsonCall } from './json-call.js';
import { encodeRequest } from './json-call.js';
import { JsonStream } from './json-stream.js';
import { JsonUnary } from './json-unary.js';

/** Reads the whole body of an rpc with one request, and then makes the call. */
export class BodyCollector implements ExchangeListener {
  readonly #call: JsonCall;
  readonly #route: UnaryRoute | StreamRoute;
  readonly #timer: BodyTimer;
  #chunks: Buffer[] = [];
  #bytes = 0;
  /** Listener that takes over after the body; null until then. */
  #next: ExchangeListener | null = null;
  #refused = false;

  constructor(call: JsonCall, route: UnaryRoute | StreamRoute) {
    this.#call = call;
    this.#route = route;
    this.#timer = new BodyTimer(call.context.timers, () => this.#hangUp(408, '408 Request Timeout'));
  }

  start(): void {
    this.#call.exchange.listen(this, { isSingle: true, budget: this.#call.context.bodies });
    this.#call.exchange.read();
  }

  onData(chunk: Buffer): void {
    if (this.#refused) return;
    const { bodies } = this.#call.context;
    if (this.#bytes + chunk.length > bodies.bytesMax) return this.#hangUp(413, '413 Request Entity Too Large');
    if (!bodies.take(chunk.length)) return this.#hangUp(429, '429 Too Many Requests');
    this.#timer.received(chunk.length);
    this.#bytes += chunk.length;
    this.#chunks.push(chunk);
    this.#call.exchange.read();
  }

  onEnd(): void {
    if (this.#refused) return;
    const { context, exchange, cors, deadline } = this.#call;
    const body = this.#chunks.length === 1 ? (this.#chunks[0] as Buffer) : Buffer.concat(this.#chunks);
    this.#release();
    const request = requestOf(this.#route.rpc, body, context.receiveBytesMax);
    if (!Buffer.isBuffer(request)) return refuse(context, exchange, cors, request);
    const call = { context, exchange, cors, deadline };
    if (this.#route.kind === 'unary') this.#next = new JsonUnary(call, this.#route, request).start();
    else this.#next = new JsonStream(call, this.#route).openWith(request);
  }

  onDrain(): void {
    this.#next?.onDrain();
  }

  onClose(): void {
    this.#release();
    this.#next?.onClose();
  }

  #hangUp(status: number, text: string): void {
    this.#refused = true;
    this.#release();
    hangUp(this.#call.exchange, this.#call.cors, status, text);
  }

  #release(): void {
    this.#timer.stop();
    this.#call.context.bodies.give(this.#bytes);
    this.#bytes = 0;
    this.#chunks = [];
  }
}

/** Returns the request as protobuf, made from the first JSON value in the body. An empty body gives an empty message. */
function requestOf(rpc: Rpc, body: Buffer, bytesMax: number): Buffer | Status {
  const splitter = new JsonSplitter();
  splitter.push(body);
  splitter.end();
  const found = splitter.next();
  if (found.kind === 'error') return { code: Code.INVALID_ARGUMENT, message: found.text };
  return found.kind === 'value' ? encodeRequest(rpc, found.bytes, bytesMax) : rpc.request.encode({});
}
