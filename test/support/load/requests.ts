import { grpcMessage } from '../../../src/base/h2/client-frames.js';

/** The few requests of the load, as bytes with their gRPC prefix. Field numbers are those of etcd's rpc.proto. */
export const PUT = '/etcdserverpb.KV/Put';
export const RANGE = '/etcdserverpb.KV/Range';
export const TXN = '/etcdserverpb.KV/Txn';
export const KEEP_ALIVE = '/etcdserverpb.Lease/LeaseKeepAlive';
export const GRANT = '/etcdserverpb.Lease/LeaseGrant';
export const REVOKE = '/etcdserverpb.Lease/LeaseRevoke';
export const WATCH = '/etcdserverpb.Watch/Watch';

const LENGTH_DELIMITED = 2;

export function putMessage(key: Buffer, value: Buffer): Buffer {
  return grpcMessage(putBody(key, value));
}

/** @param rangeEnd empty for the single key */
export function rangeMessage(key: Buffer, rangeEnd: Buffer, serializable: boolean): Buffer {
  const end = rangeEnd.length > 0 ? bytes(2, rangeEnd) : Buffer.alloc(0);
  const flag = serializable ? Buffer.from([7 << 3, 1]) : Buffer.alloc(0);
  return grpcMessage(Buffer.concat([bytes(1, key), end, flag]));
}

/** One page of a linearizable list. */
export function pageMessage(key: Buffer, rangeEnd: Buffer, limit: number): Buffer {
  return grpcMessage(Buffer.concat([bytes(1, key), bytes(2, rangeEnd), integer(3, limit)]));
}

/** Creates a watcher of one key, or of a range. @param revision the first to be sent; 0 for the next */
export function watchMessage(key: Buffer, rangeEnd: Buffer = Buffer.alloc(0), revision = 0, prevKv = false): Buffer {
  const end = rangeEnd.length > 0 ? bytes(2, rangeEnd) : Buffer.alloc(0);
  return grpcMessage(bytes(1, Buffer.concat([bytes(1, key), end, integer(3, revision), integer(6, +prevKv)])));
}

/** Puts of one transaction, without a condition. */
export function txnPutsMessage(puts: readonly (readonly [key: Buffer, value: Buffer])[], lease = 0): Buffer {
  const put = (key: Buffer, value: Buffer) => Buffer.concat([putBody(key, value), integer(3, lease)]);
  return grpcMessage(Buffer.concat(puts.map(([key, value]) => bytes(2, bytes(2, put(key, value))))));
}

export function grantMessage(id: number, ttlSeconds: number): Buffer {
  return grpcMessage(Buffer.concat([integer(1, ttlSeconds), integer(2, id)]));
}

function putBody(key: Buffer, value: Buffer): Buffer {
  return Buffer.concat([bytes(1, key), bytes(2, value)]);
}

function bytes(field: number, value: Buffer): Buffer {
  return Buffer.concat([Buffer.from([(field << 3) | LENGTH_DELIMITED]), varint(value.length), value]);
}

function integer(field: number, n: number): Buffer {
  return n === 0 ? Buffer.alloc(0) : Buffer.concat([Buffer.from([field << 3]), varint(n)]);
}

function varint(n: number): Buffer {
  const out: number[] = [];
  let left = n;
  for (; left > 0x7f; left >>>= 7) out.push((left & 0x7f) | 0x80);
  out.push(left);
  return Buffer.from(out);
}

/** A message is `buf` from `from` to `to`, until the call returns. */
type OnMessage = (buf: Buffer, from: number, to: number) => void;

/** Takes gRPC messages out of a stream's DATA chunks, which need not keep their bounds. */
export class MessageReader {
  readonly #onMessage: OnMessage;
  #rest: Buffer | null = null;

  constructor(onMessage: OnMessage) {
    this.#onMessage = onMessage;
  }

  push(chunk: Buffer, from: number, to: number): void {
    if (this.#rest !== null) {
      const joined = Buffer.concat([this.#rest, chunk.subarray(from, to)]);
      this.#rest = null;
      this.push(joined, 0, joined.length);
      return;
    }
    let at = from;
    while (to - at >= 5) {
      const end = at + 5 + chunk.readUInt32BE(at + 1);
      if (end > to) break;
      this.#onMessage(chunk, at + 5, end);
      at = end;
    }
    if (at < to) this.#rest = Buffer.from(chunk.subarray(at, to));
  }
}

/**
 * Calls back with the last eight bytes of each event of a WatchResponse. An event without previous value or lease
 * ends in its value, so that is where a writer puts a number.
 */
export function eventTails(message: Buffer, from: number, to: number, onTail: (tail: number) => void): void {
  let at = from;
  while (at < to) {
    const tag = message[at++]!;
    if ((tag & 7) === LENGTH_DELIMITED) {
      let length = 0;
      for (let shift = 0; ; shift += 7) {
        const byte = message[at++]!;
        length |= (byte & 0x7f) << shift;
        if (byte < 0x80) break;
      }
      at += length;
      if (tag >>> 3 === 11) onTail(message.readDoubleBE(at - 8));
    } else {
      while (message[at++]! >= 0x80);
    }
  }
}
