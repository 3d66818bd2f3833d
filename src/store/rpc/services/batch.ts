import type { BatchCall, BatchMetadata } from '../../../base/wire/index.js';
import {
  BATCH_LIMITS,
  BATCH_RPCS,
  BatchRequest,
  BatchResponse,
  BatchResult,
  Keel,
  shareableAs,
  WireError,
} from '../../../base/wire/index.js';
import type { PartListener, PartSink, ResponseOutline, StreamCall, StreamHandlers } from '../call.js';
import { UnaryCall } from '../call.js';
import type { Status } from '../errors.js';
import { CLIENT_LEFT, Code, OK, undecodable } from '../errors.js';
import type { CallMetrics } from '../interceptors/call-metrics.js';
import type { Route, UnaryRoute } from './route.js';
import { stream } from './route.js';

/** The router, as a transport sees it. */
export interface CallRouter {
  at(path: string): Route | undefined;
  callMetrics(route: Route): CallMetrics;
  unary(route: UnaryRoute, call: UnaryCall): void;
  /** Calls `fn` at the end of the turn. */
  readonly defer: (fn: () => void) => void;
}

const NOT_SHAREABLE: Status = {
  code: Code.INVALID_ARGUMENT,
  message:
    'keel: a batch takes only calls on single keys that write nothing or return no values; send this call singly',
};
const NO_METADATA: Status = {
  code: Code.INVALID_ARGUMENT,
  message: 'keel: the call names metadata that its batch lacks',
};
const NO_REQUEST: Status = { code: Code.INVALID_ARGUMENT, message: 'keel: the batch has no request' };

const beyond = (exceeded: number, unit: string): Status => ({
  code: Code.INVALID_ARGUMENT,
  message: `keel: a batch has at most ${exceeded} ${unit}; send its calls in several`,
  exceeded,
});

/** Keel.Batch. It is a transport for its calls: the router checks and counts each of them, and not the batch. */
export function batchRoutes(router: CallRouter): Route[] {
  let methods: ReadonlyMap<number, Method> | undefined;
  const open = (_: unknown, call: StreamCall) => new Batch(router, (methods ??= methodsOf(router)), call);
  return [{ ...stream(Keel.Batch, open, { access: 'anybody', onLearner: true }), carriesCalls: true }];
}

interface Method {
  readonly route: UnaryRoute;
  readonly callMetrics: CallMetrics;
}

/** Returns the ordinary routes, with the check of what may be shared in front of their handlers. */
function methodsOf(router: CallRouter): Map<number, Method> {
  const methods = new Map<number, Method>();
  for (const [method, { path }] of BATCH_RPCS) {
    const route = router.at(path) as UnaryRoute;
    const run: UnaryRoute['run'] = (member, request, call) =>
      shareableAs(method, request) === null ? call.refuse(NOT_SHAREABLE) : route.run(member, request, call);
    methods.set(method, { route: { ...route, run }, callMetrics: router.callMetrics(route) });
  }
  return methods;
}

class Batch implements StreamHandlers {
  readonly stream: StreamCall;
  readonly #router: CallRouter;
  readonly #methods: ReadonlyMap<number, Method>;
  /** The results that wait for the end of the turn. */
  #ready: BatchResult[] = [];
  #unanswered = 0;
  #responseBytes = 0;

  constructor(router: CallRouter, methods: ReadonlyMap<number, Method>, stream: StreamCall) {
    this.#router = router;
    this.#methods = methods;
    this.stream = stream;
  }

  onMessage(message: Buffer): void {
    const request = requestOf(message);
    if ('code' in request) return this.stream.end(request);
    this.#unanswered = request.calls.length;
    if (this.#unanswered === 0) return this.#send();
    this.stream.carry(request.calls.length, message.length, () => {
      for (const [index, call] of request.calls.entries()) this.#handOn(index, call, request.metadata[call.metadata]);
    });
  }

  /** From here on the batch never fails as a whole, since its client could not tell which writes had happened. */
  #handOn(index: number, call: BatchCall, metadata: BatchMetadata | undefined): void {
    const method = this.#methods.get(call.method);
    if (method === undefined) return this.fail(index, NOT_SHAREABLE);
    if (metadata === undefined) return this.fail(index, NO_METADATA);
    this.#router.unary(method.route, new SharedCall(this, index, call, metadata, method.callMetrics));
  }

  /** Takes a part of the room for responses, if it has that much left. */
  takeRoom(bytes: number): boolean {
    if (bytes > BATCH_LIMITS.oneResponseBytes || this.#responseBytes + bytes > BATCH_LIMITS.responseBytes) return false;
    this.#responseBytes += bytes;
    return true;
  }

  fail(call: number, { code, message, exceeded = 0 }: Status): void {
    this.answer(BatchResult.make({ call, code, message, exceeded }));
  }

  answer(result: BatchResult): void {
    this.#ready.push(result);
    if (--this.#unanswered === 0) this.#send();
    else if (this.#ready.length === 1) this.#router.defer(() => this.#ready.length === 0 || this.#send());
  }

  #send(): void {
    const results = this.#ready;
    this.#ready = [];
    this.stream.send(BatchResponse.encode({ results }));
    if (this.#unanswered === 0) this.stream.end(OK);
  }

  onHalfClose(): void {
    this.stream.end(NO_REQUEST);
  }

  onDrain(): void {}
  onClose(): void {}
}

function requestOf(message: Buffer): BatchRequest | Status {
  if (message.length > BATCH_LIMITS.requestBytes) return beyond(BATCH_LIMITS.requestBytes, 'bytes');
  try {
    const request = BatchRequest.decode(message);
    return request.calls.length > BATCH_LIMITS.calls ? beyond(BATCH_LIMITS.calls, 'calls') : request;
  } catch (err) {
    if (err instanceof WireError) return undecodable(err.message);
    throw err;
  }
}

const NO_SINK: PartSink = { reader: null, frame() {}, rows: () => true, end() {}, abort() {} };

class SharedCall extends UnaryCall {
  readonly request: Buffer;
  readonly deadline: number;
  readonly #batch: Batch;
  readonly #index: number;
  readonly #method: number;
  readonly #metadata: BatchMetadata;
  readonly #callMetrics: CallMetrics;
  readonly #startedAt: number;
  #isAnswered = false;

  constructor(batch: Batch, index: number, call: BatchCall, metadata: BatchMetadata, callMetrics: CallMetrics) {
    super();
    this.#batch = batch;
    this.#index = index;
    this.#method = call.method;
    this.#metadata = metadata;
    this.#callMetrics = callMetrics;
    this.#startedAt = callMetrics.start();
    this.request = call.request;
    this.deadline = call.timeoutMs > 0 ? this.#startedAt + call.timeoutMs : 0;
    callMetrics.take(call.request);
  }

  override get isOver(): boolean {
    return this.#isAnswered || this.#batch.stream.hasEnded;
  }

  /** What a proxy has added to the batch holds for each of its calls. */
  metadata(name: string): string | undefined {
    for (const header of this.#metadata.headers) if (header.name === name) return header.value;
    return this.#batch.stream.metadata(name);
  }

  override get remote(): string | undefined {
    return this.#batch.stream.remote;
  }

  override get local(): string | undefined {
    return this.#batch.stream.local;
  }

  override get certificateName(): string | undefined {
    return this.#batch.stream.certificateName;
  }

  reply(response: Buffer): void {
    // The response of a write has no values, so the request bounds its size.
    if (!this.#batch.takeRoom(response.length) && this.#isRead) return this.#sendBack();
    if (!this.#end(this.isOver ? CLIENT_LEFT : OK, response.length)) return;
    this.#callMetrics.give(response.length);
    this.#batch.answer({ call: this.#index, response, code: 0, message: '', exceeded: 0, comeAgain: false });
  }

  /** The store sends a response in parts if it is large, or if memory is short. Only a single call can be paced. */
  override replyInParts(outline: ResponseOutline, bytes: number, listener: PartListener): PartSink {
    if (!this.#isRead) return super.replyInParts(outline, bytes, listener);
    listener.onClose();
    this.#sendBack();
    return NO_SINK;
  }

  refuse(status: Status): void {
    if (this.#end(status, 0)) this.#batch.fail(this.#index, status);
  }

  get #isRead(): boolean {
    return shareableAs(this.#method, this.decoded) === 'read';
  }

  #sendBack(): void {
    if (this.#end(OK, 0)) this.#batch.answer(BatchResult.make({ call: this.#index, comeAgain: true }));
  }

  /** Counts the end of the call. @returns false if it has ended before */
  #end(status: Status, bytes: number): boolean {
    if (this.#isAnswered) return false;
    this.#isAnswered = true;
    this.#callMetrics.endUnary(status, this.#startedAt, this, bytes);
    return true;
  }
}
