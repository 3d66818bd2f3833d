import type { CallMetrics, PartListener, PartSink, ResponseOutline, Status, UnaryRoute } from '../../rpc/index.js';
import { CLIENT_LEFT, Code, OK, UnaryCall } from '../../rpc/index.js';
import type { ExchangeListener } from '../http.js';
import { toJson } from './codec/encode.js';
import { refuse } from './gateway-context.js';
import type { JsonCall } from './json-call.js';
import { JsonParts } from './json-parts.js';
import { metadataOf } from './metadata.js';

export const DEADLINE: Status = { code: Code.DEADLINE_EXCEEDED, message: 'context deadline exceeded' };
/** Headers of a response that comes from a gRPC server, as grpc-gateway sets them. */
export const FROM_GRPC = { 'Content-Type': 'application/json', 'Grpc-Metadata-Content-Type': 'application/grpc' };

/** Unary call as JSON. */
export class JsonUnary extends UnaryCall implements ExchangeListener {
  readonly request: Buffer;
  readonly #call: JsonCall;
  readonly #route: UnaryRoute;
  readonly #callMetrics: CallMetrics;
  #startedAt = 0;
  #timer: unknown = null;
  #over = false;
  /** The sender of a large response. */
  #parts: PartListener | null = null;

  constructor(call: JsonCall, route: UnaryRoute, request: Buffer) {
    super();
    this.#call = call;
    this.#route = route;
    this.request = request;
    this.#callMetrics = call.context.router.callMetrics(route);
  }

  start(): this {
    const { context, deadline } = this.#call;
    context.open.add(this);
    this.#startedAt = this.#callMetrics.start();
    this.#callMetrics.take(this.request);
    if (deadline !== 0) {
      const left = deadline - context.clock.now();
      if (left <= 0) {
        this.refuse(DEADLINE);
        return this;
      }
      this.#timer = context.timers.set(left, () => this.refuse(DEADLINE));
    }
    context.router.unary(this.#route, this);
    return this;
  }

  get deadline(): number {
    return this.#call.deadline;
  }

  override get isOver(): boolean {
    return this.#over;
  }

  override get remote(): string {
    return this.#call.exchange.remote;
  }

  override get isRecoded(): boolean {
    return true;
  }

  metadata(name: string): string | undefined {
    return metadataOf(this.#call.exchange, name);
  }

  reply(response: Buffer): void {
    if (this.#over) return;
    const { response: codec } = this.#route.rpc;
    const { exchange, cors } = this.#call;
    // Encode first: if that throws, the call can still be refused.
    const body = toJson(codec, codec.decode(response));
    this.#end(OK, response.length);
    this.#callMetrics.give(response.length);
    this.#call.context.open.delete(this);
    exchange.respond(200, { ...cors, ...FROM_GRPC, 'Content-Length': String(Buffer.byteLength(body)) });
    exchange.end(body);
  }

  /** Sends a large response without a Content-Length. A graceful stop waits until the response is complete. */
  override replyInParts(outline: ResponseOutline, bytes: number, listener: PartListener): PartSink {
    this.#end(OK, bytes);
    this.#callMetrics.give(bytes);
    const { exchange, cors } = this.#call;
    const { response: codec } = this.#route.rpc;
    exchange.respond(200, { ...cors, ...FROM_GRPC });
    this.#parts = listener;
    return new JsonParts(exchange, toJson(codec, codec.decode(outline.sample())));
  }

  refuse(status: Status): void {
    if (!this.#end(status)) return;
    const { context, exchange, cors } = this.#call;
    context.open.delete(this);
    refuse(context, exchange, cors, status);
  }

  onData(): void {}

  onEnd(): void {}

  onDrain(): void {
    this.#parts?.onDrain();
  }

  onClose(): void {
    this.#end(CLIENT_LEFT);
    this.#call.context.open.delete(this);
    this.#parts?.onClose();
  }

  /** @returns whether the call was still open */
  #end(status: Status, bytes = 0): boolean {
    if (this.#over) return false;
    this.#over = true;
    const { context } = this.#call;
    if (this.#timer !== null) context.timers.clear(this.#timer);
    this.#callMetrics.endUnary(status, this.#startedAt, this, bytes);
    return true;
  }
}
