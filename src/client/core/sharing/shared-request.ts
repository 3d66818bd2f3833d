import type { TimerHandle } from '../../../base/util/interfaces/env.js';
import type { BatchCall, BatchMetadata, BatchResult } from '../../../base/wire/index.js';
import { BATCH_LIMITS, BatchRequest, BatchResponse, Keel } from '../../../base/wire/index.js';
import type { ClientEnv } from '../env.js';
import type { Status } from '../status.js';
import { deadlineExceeded, GrpcCode, makeStatus, OK } from '../status.js';
import type { Connection, Metadata, Stream } from '../transport.js';
import type { Carrier, GatheredCall } from './gathered-call.js';
import type { Results } from './results.js';

/** The most bytes that the encoding adds to the request of a call, to a header, and to a set of headers. */
const CALL_BYTES = 24;
const FIELD_BYTES = 9;
/** A request without calls is given up after this long. */
const PROBE_TIMEOUT_MS = 5000;
const TIMED_OUT = deadlineExceeded({ sent: true, cause: null });

/** Carries a call that has left its request, and waits for its result to be handed over. */
const LEFT: Carrier = { cancel() {} };

export type SharingEnv = Pick<ClientEnv, 'clock' | 'timers'>;

export interface RequestOwner {
  readonly results: Results;
  sendSingly(call: GatheredCall): void;
  /** Called before any call learns of the end. The status is OK if the member has answered every call. */
  requestEnded(request: SharedRequest, status: Status): void;
}

/** One request of Keel.Batch. Without calls it changes nothing, and shows whether the rpc is served. */
export class SharedRequest implements Carrier {
  /** A call leaves its place when it has its result. */
  readonly #calls: (GatheredCall | null)[] = [];
  readonly #metadata: (Metadata | null)[] = [];
  readonly #env: SharingEnv;
  readonly #owner: RequestOwner;
  #bytes = 0;
  #open = 0;
  #stream: Stream | null = null;
  #timer: TimerHandle | null = null;
  #hasResponse = false;

  constructor(env: SharingEnv, owner: RequestOwner) {
    this.#env = env;
    this.#owner = owner;
  }

  get size(): number {
    return this.#calls.length;
  }

  /** Adds a call if it fits within the limits of the rpc. */
  tryAdd(call: GatheredCall): boolean {
    const { request, metadata } = call.fields;
    const isKnown = this.#metadata.includes(metadata);
    const bytes = this.#bytes + request.length + CALL_BYTES + (isKnown ? 0 : bytesOf(metadata));
    if (bytes > BATCH_LIMITS.requestBytes || this.size === BATCH_LIMITS.calls) return false;
    if (!isKnown) this.#metadata.push(metadata);
    this.#bytes = bytes;
    this.#calls.push(call);
    this.#open++;
    return true;
  }

  send(connection: Connection): void {
    const now = this.#env.clock.now();
    const calls = (this.#calls as GatheredCall[]).map((call): BatchCall => {
      call.carrier = this;
      const { request, metadata } = call.fields;
      const timeoutMs = call.timeoutMs(now);
      return { method: call.method, request, timeoutMs, metadata: this.#metadata.indexOf(metadata) };
    });
    const handlers = { message: (reply: Buffer) => this.#take(reply), end: (status: Status) => this.#end(status) };
    this.#stream = connection.stream(Keel.Batch.path, { timeoutMs: 0, metadata: null }, handlers);
    this.#stream.send(BatchRequest.encode({ calls, metadata: this.#metadata.map(headersOf) }));
    this.#stream.finish();
    if (this.size > 0) this.#awaitDeadline(now);
    else this.#timer = this.#env.timers.set(PROBE_TIMEOUT_MS, () => this.#abort(TIMED_OUT));
  }

  /** Gives up one call, and the request with its last one. */
  cancel(): void {
    if (--this.#open <= 0) this.#stop()?.cancel();
  }

  #take(reply: Buffer): void {
    this.#hasResponse = true;
    let results: BatchResult[];
    try {
      ({ results } = BatchResponse.decode(reply));
    } catch {
      return this.#abort(makeStatus(GrpcCode.INTERNAL, `undecodable reply to ${Keel.Batch.path}`));
    }
    for (const result of results) {
      const call = this.#remove(result.call);
      if (call === null) continue;
      if (result.comeAgain && call.kind === 'read') this.#owner.sendSingly(call);
      else this.#owner.results.add(() => endWith(call, result));
    }
  }

  #abort(status: Status): void {
    this.#stream?.cancel();
    this.#end(status);
  }

  #end(status: Status): void {
    this.#stop();
    const isComplete = status.code === GrpcCode.OK && this.#hasResponse && this.#open === 0;
    const failure = status.code === GrpcCode.OK ? makeStatus(GrpcCode.INTERNAL, 'the request has ended') : status;
    this.#owner.requestEnded(this, isComplete ? OK : failure);
    if (isComplete) return;
    // The text differs from the member's own, some of which say that a write was not executed.
    const unknown = makeStatus(GrpcCode.UNAVAILABLE, `${failure.message} (the call shared its request with others)`);
    for (let index = 0; index < this.size; index++) {
      const call = this.#remove(index);
      if (call === null) continue;
      if (!this.#hasResponse && !status.sent) call.end(status, null);
      else if (!this.#hasResponse && status.code === GrpcCode.UNIMPLEMENTED) this.#owner.sendSingly(call);
      else call.end(unknown, null);
    }
  }

  /** @returns the call at an index if it still waits for this request, or else null */
  #remove(index: number): GatheredCall | null {
    const call = this.#calls[index];
    if (!call || call.isOver) return null;
    this.#calls[index] = null;
    call.carrier = LEFT;
    this.#open--;
    return call;
  }

  #awaitDeadline(now: number): void {
    let first = Number.POSITIVE_INFINITY;
    for (const call of this.#calls) if (call?.isOver === false) first = Math.min(first, call.fields.deadlineAt);
    if (!Number.isFinite(first)) return;
    this.#timer = this.#env.timers.set(Math.max(1, Math.ceil(first - now)), () => this.#endLateCalls());
  }

  #endLateCalls(): void {
    this.#timer = null;
    const now = this.#env.clock.now();
    for (const [index, call] of this.#calls.entries()) {
      if (call !== null && call.fields.deadlineAt <= now) this.#remove(index)?.end(TIMED_OUT, null);
    }
    if (this.#open > 0) this.#awaitDeadline(now);
    else this.#stop()?.cancel();
  }

  /** @returns the stream, unless the request was stopped before */
  #stop(): Stream | null {
    if (this.#timer !== null) this.#env.timers.clear(this.#timer);
    this.#timer = null;
    const stream = this.#stream;
    this.#stream = null;
    return stream;
  }
}

function endWith(call: GatheredCall, { response, code, message, exceeded, comeAgain }: BatchResult): void {
  // The copy keeps a value that the program stores from holding all responses in memory.
  if (code === GrpcCode.OK && !comeAgain) return call.end(OK, Buffer.from(response));
  const status = makeStatus(code || GrpcCode.INTERNAL, message);
  call.end(exceeded === 0 ? status : { ...status, limit: exceeded }, null);
}

function headersOf(metadata: Metadata | null): BatchMetadata {
  return { headers: Object.entries(metadata ?? {}).map(([name, value]) => ({ name, value })) };
}

function bytesOf(metadata: Metadata | null): number {
  const { headers } = headersOf(metadata);
  return headers.reduce((sum, { name, value }) => sum + Buffer.byteLength(name + value) + FIELD_BYTES, FIELD_BYTES);
}
