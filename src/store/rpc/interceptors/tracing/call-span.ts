import { GRPC_CODE_NAMES } from '../../../../base/go/grpc-codes.js';
import type { Clock, Span, SpanAttributes, Tracer } from '../../../../base/util/interfaces/env.js';
import type { Rpc } from '../../../../base/wire/index.js';
import type { Phase, Phases } from '../../../server/index.js';
import type { StreamCall, UnaryCall } from '../../call.js';
import type { Status } from '../../errors.js';
import { Code } from '../../errors.js';
import type { EndedCall, SpanObserver } from '../../observers.js';
import { OPERATIONS } from './operations.js';

/** The codes that mark a server's span as failed. With any other code, the server has done what it should. */
const SERVER_FAULTS: ReadonlySet<number> = new Set([
  Code.UNKNOWN,
  Code.DEADLINE_EXCEEDED,
  Code.UNIMPLEMENTED,
  Code.INTERNAL,
  Code.UNAVAILABLE,
  Code.DATA_LOSS,
]);

/** The names of the codes in gRPC's specification, such as DEADLINE_EXCEEDED. */
const CODE_NAMES = GRPC_CODE_NAMES.map((name, code) =>
  code === Code.CANCELLED ? 'CANCELLED' : name.replace(/([a-z])([A-Z])/g, '$1_$2').toUpperCase(),
);

/** Begins the span of a call, as etcd's otelgrpc does. @returns null if the call is not sampled */
export function startSpan(tracer: Tracer, clock: Clock, rpc: Rpc, call: UnaryCall | StreamCall): SpanObserver | null {
  const method = rpc.path.slice(1);
  const span = tracer.startCall(method, (name) => call.metadata(name), clock.now());
  if (span === null) return null;
  span.set({ 'rpc.system.name': 'grpc', 'rpc.method': method, ...ofAddress(call.local) });
  return new CallSpan(span, clock, rpc);
}

/** @param address host:port, if the call has come over TCP */
function ofAddress(address = ''): SpanAttributes {
  const [, host, port] = /^\[?(.*?)\]?:(\d+)$/.exec(address) ?? [];
  return host === undefined ? {} : { 'server.address': host, 'server.port': Number(port) };
}

/** The span of a sampled call. Its children are etcd's operations, and theirs are the phases. */
class CallSpan implements SpanObserver {
  readonly #span: Span;
  readonly #clock: Clock;
  readonly #rpc: Rpc;
  /** The operations of a stream that have not ended yet. */
  readonly #open = new Map<unknown, { readonly span: Span; readonly phases: Phases | undefined }>();
  #hasEnded = false;

  constructor(span: Span, clock: Clock, rpc: Rpc) {
    this.#span = span;
    this.#clock = clock;
    this.#rpc = rpc;
  }

  beginOperation(id: unknown, request: object, phases?: Phases): void {
    if (this.#hasEnded) return;
    this.endOperation(id);
    const span = this.#startOperation(request, null, this.#clock.now());
    if (span !== null) this.#open.set(id, { span, phases });
  }

  endOperation(id: unknown): void {
    const open = this.#open.get(id);
    if (open === undefined) return;
    this.#open.delete(id);
    const now = this.#clock.now();
    addPhases(open.span, open.phases?.until(now) ?? []);
    open.span.end(now);
  }

  endUnary(status: Status, { decoded, result, phases }: EndedCall, now: number): void {
    if (this.#hasEnded) return;
    const begun = phases.until(now);
    // A call without phases was refused before it reached the log or the store.
    const operation = begun[0] === undefined ? null : this.#startOperation(decoded, result, begun[0].start);
    addPhases(operation ?? this.#span, begun);
    operation?.end(now);
    this.end(status);
  }

  end({ code, message }: Status): void {
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    for (const id of this.#open.keys()) this.endOperation(id);
    this.#span.set({ 'rpc.response.status_code': CODE_NAMES[code] ?? String(code) });
    this.#span.end(this.#clock.now(), SERVER_FAULTS.has(code) ? message : undefined);
  }

  #startOperation(request: unknown, result: unknown, at: number): Span | null {
    const operation = OPERATIONS.get(this.#rpc);
    if (operation === undefined) return null;
    const span = this.#span.startChild(operation.name, at);
    span.set(operation.attributesOf(request as never, result as never));
    return span;
  }
}

/** Adds a child for each phase, and etcd's two events of a write. */
function addPhases(parent: Span, phases: readonly Phase[]): void {
  for (const { name, start, end } of phases) {
    parent.startChild(name, start).end(end);
    if (name === 'wait_for_leader') parent.addEvent('Send raft proposal', start);
    if (name === 'apply') parent.addEvent('Receive raft result', end);
  }
}
