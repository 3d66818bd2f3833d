import { deepStrictEqual } from 'node:assert';
import type { PutRequest, RangeRequest, WatchCreateRequest } from '../../src/base/wire/index.js';
import * as wire from '../../src/base/wire/index.js';
import type { Caller, RawClient, TypedRpc } from '../../test/support/clients/raw-client.js';

const { KV, Lease, OpKind, Watch, WatchKind, makeRequestOp } = wire;

/** One size that grows, and the work whose time should grow in proportion. */
export interface Growth {
  readonly name: string;
  /** The smaller of the two sizes. */
  readonly size: number;
  /** Prepares the store, which is not measured. @returns the work to measure */
  prepare(session: Session, size: number): Promise<Work> | Work;
}

type Work = () => Promise<unknown>;

const IN_FLIGHT = 64;
const TXN_BYTES = 500_000;
const TXN_OPS = 1000;

export const list = <T>(count: number, make: (i: number) => T): T[] => Array.from({ length: count }, (_, i) => make(i));

export const get = (fields: Partial<RangeRequest>) => makeRequestOp(OpKind.RANGE, wire.RangeRequest.make(fields));
export const put = (fields: Partial<PutRequest>) => makeRequestOp(OpKind.PUT, wire.PutRequest.make(fields));
export const del = (fields: Partial<wire.DeleteRangeRequest>) =>
  makeRequestOp(OpKind.DELETE_RANGE, wire.DeleteRangeRequest.make(fields));
export const txn = (fields: Partial<wire.TxnRequest>) => makeRequestOp(OpKind.TXN, wire.TxnRequest.make(fields));

/** Makes `count` calls, some at a time. */
export async function times(count: number, call: (i: number) => Promise<unknown>, inFlight = IN_FLIGHT): Promise<void> {
  let next = 0;
  const work = async (): Promise<void> => {
    while (next < count) await call(next++);
  };
  await Promise.all(list(inFlight, work));
}

/** One run's requests to a member. Each run has a prefix of its own, and any request that fails ends it. */
export class Session {
  readonly client: RawClient;
  readonly prefix: string;
  /** The range of all keys of this run. */
  readonly all: { readonly key: string; readonly rangeEnd: string };
  caller: Caller = null;
  readonly #streams: { close(): void }[] = [];

  constructor(client: RawClient, run: number) {
    this.client = client;
    this.prefix = `${run}/`;
    this.all = { key: this.prefix, rangeEnd: `${run}0` };
  }

  /** Keys of one length differ only at their end, and are not in the order of their numbers. */
  key(i: number, length = 0): string {
    return this.prefix + (Math.imul(i, 0x9e3779b1) >>> 0).toString(16).padStart(8, '0').padStart(length, 'k');
  }

  async ask<Req, Res>(rpc: TypedRpc<Req, Res>, request: NoInfer<Partial<Req>>, caller = this.caller): Promise<Res> {
    const outcome = await this.client.ask(rpc, request, caller);
    if (!outcome.ok) throw new Error(`${rpc.path}: ${outcome.text}`);
    return outcome.value;
  }

  /** Puts the first `count` keys, in few transactions. */
  async fill(count: number, fields: Partial<PutRequest> = {}, keyLength = 0): Promise<void> {
    const step = Math.min(TXN_OPS, Math.ceil(TXN_BYTES / (keyLength + (fields.value?.length ?? 0) + 1)));
    for (let from = 0; from < count; from += step) {
      const success = list(Math.min(step, count - from), (i) => {
        const key = this.key(from + i, keyLength);
        return put({ key, value: Buffer.from(key.slice(-8)), ...fields });
      });
      await this.ask(KV.Txn, { success });
    }
  }

  async grant(): Promise<bigint> {
    return (await this.ask(Lease.LeaseGrant, { ttl: 3600 })).id;
  }

  async revision(): Promise<number> {
    return (await this.ask(KV.Range, { key: this.prefix })).header!.revision;
  }

  stream<Req, Res>(rpc: TypedRpc<Req, Res>) {
    const stream = this.client.stream(rpc, this.caller);
    this.#streams.push(stream);
    return stream;
  }

  /** Creates watches on one stream, and waits for their creation. */
  async watch(count: number, fieldsOf: (i: number) => Partial<WatchCreateRequest>) {
    const stream = this.stream(Watch.Watch);
    const seen = { created: 0, canceled: 0, events: 0 };
    const until = async (what: keyof typeof seen, wanted: number): Promise<void> => {
      while (seen[what] < wanted) {
        const { created, canceled, cancelReason, events } = (await stream.next())!;
        deepStrictEqual(cancelReason, '');
        seen.created += Number(created);
        seen.canceled += Number(canceled);
        seen.events += events.length;
      }
    };
    for (let i = 0; i < count; i++)
      stream.send({ kind: WatchKind.CREATE, request: wire.WatchCreateRequest.make(fieldsOf(i)) });
    await until('created', count);
    return {
      /** Waits until the stream has had this many events. */
      events: (wanted: number) => until('events', wanted),
      cancel(): Promise<void> {
        for (let watchId = 0; watchId < count; watchId++) stream.send({ kind: WatchKind.CANCEL, request: { watchId } });
        return until('canceled', count);
      },
    };
  }

  /** Sends a body to the JSON gateway, and reads the response. */
  async post(path: string, body: string, wanted: 'served' | 'rejected'): Promise<void> {
    const response = await fetch(`http://${this.client.endpoint}/v3/${path}`, { method: 'POST', body });
    const text = await response.text();
    deepStrictEqual(response.ok ? 'served' : 'rejected', wanted, `${path}: ${text.slice(0, 200)}`);
  }

  close(): void {
    for (const stream of this.#streams) stream.close();
  }
}
