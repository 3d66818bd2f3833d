import { assert } from '../../../../src/base/util/assert.js';
import type { Timers } from '../../../../src/base/util/interfaces/env.js';
import type { Event, KeyValue, RequestOp, ResponseOp, WatchCreateRequest } from '../../../../src/base/wire/index.js';
import * as wire from '../../../../src/base/wire/index.js';
import { OK } from '../../../../src/client/core/status.js';
import type { Connection, Dialer, Stream, StreamHandlers } from '../../../../src/client/core/transport.js';

type Range = { readonly key: string; readonly rangeEnd: string };
type Carry = (deliver: () => void) => void;
type Send = (response: Partial<wire.WatchResponse>) => void;

const covers = ({ key, rangeEnd }: Range, other: string): boolean => other === key || (other > key && other < rangeEnd);

/**
 * The part of etcd's API that the API server uses, without faults, since the other layers test the store. It responds
 * within the turn of the request, so that each write can be traced to its client.
 */
export class MemoryStore implements Dialer {
  /** The event at index i has the revision i + 1. */
  readonly events: Event[] = [];
  readonly #rows = new Map<string, KeyValue>();
  readonly #watchers = new Map<wire.WatchId, { range: Range; send: Send }>();
  readonly #timers: Timers;
  readonly #onWrite: (event: Event) => void;
  #watchCount = 0;

  constructor(timers: Timers, earlier: readonly Event[], onWrite: (event: Event) => void) {
    this.#timers = timers;
    this.#onWrite = onWrite;
    for (const event of earlier) this.#append(event);
  }

  dial(): Connection {
    return this.#connect((deliver) => this.#timers.defer(deliver));
  }

  /** Returns the store as a client sees it whose watches get each response only when `carry` delivers it. */
  behind(carry: Carry): Dialer {
    return { dial: () => this.#connect(carry) };
  }

  #connect(carry: Carry): Connection {
    return {
      unary: (path, request, _options, done) => {
        const response = this.#respond(path, request);
        void Promise.resolve().then(() => done(OK, response));
        return { cancel() {} };
      },
      stream: (_path, _options, handlers) => this.#watchStream(handlers, carry),
      close() {},
    };
  }

  get #header(): wire.ResponseHeader {
    return wire.makeResponseHeader(1n, 1n, this.events.length, 1);
  }

  #respond(path: string, request: Buffer): Buffer {
    if (path.endsWith('/Range')) return wire.RangeResponse.encode(this.#range(wire.RangeRequest.decode(request)));
    assert(path.endsWith('/Txn'), () => `the store of the controllers' fault tests lacks ${path}`);
    const { compare, success, failure } = wire.TxnRequest.decode(request);
    const succeeded = compare.every(({ key, modRevision }) => (this.#rows.get(key)?.modRevision ?? 0) === modRevision);
    const responses = (succeeded ? success : failure).map((op) => this.#apply(op));
    return wire.TxnResponse.encode({ header: this.#header, succeeded, responses });
  }

  #range(request: wire.RangeRequest): wire.RangeResponse {
    const rows = request.revision ? this.#rowsAt(request.revision) : this.#rows;
    const keys = [...rows.keys()].filter((key) => covers(request, key));
    const kvs = keys.sort().map((key) => rows.get(key)!);
    return { header: this.#header, kvs, more: false, count: kvs.length };
  }

  #rowsAt(revision: number): Map<string, KeyValue> {
    const rows = new Map<string, KeyValue>();
    for (const event of this.events.slice(0, revision)) applyTo(rows, event);
    return rows;
  }

  #apply(op: RequestOp): ResponseOp {
    if (op.kind === wire.OpKind.RANGE) return wire.makeResponseOp(op.kind, this.#range(op.request));
    const { key } = op.request as wire.PutRequest | wire.DeleteRangeRequest;
    const prevKv = this.#rows.get(key) ?? null;
    const modRevision = this.events.length + 1;
    const kv = { ...wire.makeKeyValue(), key, modRevision };
    if (op.kind !== wire.OpKind.PUT) {
      this.#append({ type: wire.EventType.DELETE, kv, prevKv });
      return wire.makeResponseOp(op.kind, wire.DeleteRangeResponse.make());
    }
    kv.value = withoutManagedFields(op.request.value);
    kv.createRevision = prevKv?.createRevision ?? modRevision;
    this.#append({ type: wire.EventType.PUT, kv, prevKv });
    return wire.makeResponseOp(op.kind, wire.PutResponse.make());
  }

  #append(event: Event): void {
    this.events.push(event);
    applyTo(this.#rows, event);
    for (const [watchId, { range, send }] of this.#watchers) {
      if (covers(range, event.kv!.key)) send({ watchId, events: [{ ...event, prevKv: null }] });
    }
    this.#onWrite(event);
  }

  #watchStream(handlers: StreamHandlers, carry: Carry): Stream {
    let isOpen = true;
    const send: Send = (response) => {
      const bytes = wire.WatchResponse.encode({ ...wire.makeWatchResponse(), header: this.#header, ...response });
      carry(() => isOpen && handlers.message(bytes));
    };
    return {
      send: (bytes) => {
        const { kind, request } = wire.WatchRequest.decode(bytes);
        if (kind === wire.WatchKind.CREATE) this.#watch(request, send);
        if (kind === wire.WatchKind.PROGRESS) send({ watchId: -1 });
        if (kind === wire.WatchKind.CANCEL) {
          this.#watchers.delete(request.watchId);
          send({ watchId: request.watchId, canceled: true });
        }
      },
      cancel: () => void (isOpen = false),
      finish() {},
      pause() {},
      resume() {},
    };
  }

  #watch(request: WatchCreateRequest, send: Send): void {
    const watchId = request.watchId || ++this.#watchCount;
    this.#watchers.set(watchId, { range: request, send });
    send({ watchId, created: true });
    const events = this.events.filter(({ kv }) => kv!.modRevision >= request.startRevision && covers(request, kv!.key));
    if (events.length > 0) send({ watchId, events });
  }
}

/** No controller reads this field. The API server stops tracking an object that lacks it, which makes a run much cheaper. */
function withoutManagedFields(value: Buffer): Buffer {
  if (!value.includes('"managedFields"')) return value;
  const object = JSON.parse(value.toString());
  object.metadata.managedFields = undefined;
  return Buffer.from(JSON.stringify(object));
}

function applyTo(rows: Map<string, KeyValue>, { type, kv }: Event): void {
  if (type === wire.EventType.PUT) rows.set(kv!.key, kv!);
  else rows.delete(kv!.key);
}
