import { bytes, defineByHand, enumeration, id, int, key, message } from './codec.js';
import { EMPTY, Reader } from './reader.js';
import { Slab } from './slab.js';
import type { Writer } from './writer.js';
import { scratch } from './writer.js';

/** mvccpb.KeyValue. Its encoding is the stored row and must match Go's exactly, since HashKV covers it. */
export interface KeyValue {
  key: string;
  createRevision: number;
  modRevision: number;
  version: number;
  value: Buffer;
  lease: bigint;
}

export function makeKeyValue(): KeyValue {
  return { key: '', createRevision: 0, modRevision: 0, version: 0, value: EMPTY, lease: 0n };
}

export const KeyValue = defineByHand<KeyValue>(
  'mvccpb.KeyValue',
  { key: key(1), createRevision: int(2), modRevision: int(3), version: int(4), value: bytes(5), lease: id(6) },
  { make: makeKeyValue, read: readKeyValue, write: writeKeyValue },
);

export function readKeyValue(r: Reader): KeyValue {
  const m = makeKeyValue();
  while (r.pos < r.end) {
    const tag = r.tag();
    switch (tag) {
      case 10:
        m.key = r.latin1();
        break;
      case 16:
        m.createRevision = r.int();
        break;
      case 24:
        m.modRevision = r.int();
        break;
      case 32:
        m.version = r.int();
        break;
      case 42:
        m.value = r.bytes();
        break;
      case 48:
        m.lease = r.id();
        break;
      default:
        r.skip(tag, KeyValue.known);
    }
  }
  return m;
}

export function writeKeyValue(w: Writer, m: KeyValue): void {
  w.idField(48, m.lease);
  w.bytesField(42, m.value);
  w.intField(32, m.version);
  w.intField(24, m.modRevision);
  w.intField(16, m.createRevision);
  w.latin1Field(10, m.key);
}

export function decodeKeyValue(buf: Buffer): KeyValue {
  return readKeyValue(new Reader(buf));
}

/** @returns a row that may be kept */
export function encodeKeyValue(m: KeyValue): Buffer {
  writeKeyValue(scratch.reset(), m);
  return scratch.finish(rows);
}
const rows = new Slab();

/** Encodes a row that is copied at once: the next message overwrites it. */
export function scratchKeyValue(m: KeyValue): Buffer {
  writeKeyValue(scratch.reset(), m);
  return scratch.view();
}

/** Encodes the row of a tombstone, which has only the key. */
export function encodeKeyValueKeyOnly(key: string): Buffer {
  scratch.reset().latin1Field(10, key);
  return scratch.finish(rows);
}

let keyOnly = Buffer.alloc(0);

/** Like `encodeKeyValueKeyOnly`, for a row that is copied at once: the next call may overwrite it. */
export function scratchKeyOnly(key: string): Buffer {
  const { length } = key;
  if (length === 0 || length > 127) return encodeKeyValueKeyOnly(key);
  // Keys that are deleted together mostly have one length.
  if (keyOnly.length !== 2 + length) keyOnly = Buffer.allocUnsafe(2 + length);
  keyOnly[0] = 10;
  keyOnly[1] = length;
  for (let i = 0; i < length; i++) keyOnly[2 + i] = key.charCodeAt(i);
  return keyOnly;
}

/** Encodes the kv of a DELETE event: key and mod revision. */
export function encodeDeletedKeyValue(key: string, modRevision: number): Buffer {
  const w = scratch.reset();
  w.intField(24, modRevision);
  w.latin1Field(10, key);
  return w.finish();
}

/** Copies a row without its value, for keys_only. @param row marshalled; returned itself if it has no value */
export function stripValue(row: Buffer): Buffer {
  const r = new Reader(row);
  while (r.pos < r.end) {
    const start = r.pos;
    const tag = r.tag();
    if (tag !== 42) {
      r.skip(tag, ANY);
      continue;
    }
    r.skip(tag, ANY);
    const out = Buffer.allocUnsafe(row.length - (r.pos - start));
    row.copy(out, 0, 0, start);
    row.copy(out, start, r.pos);
    return out;
  }
  return row;
}
/** Treats every field as unknown. */
const ANY = { name: 'KeyValue', fields: {} };

export const EventType = { PUT: 0, DELETE: 1 } as const;

/** mvccpb.Event. */
export interface Event {
  type: number;
  kv: KeyValue | null;
  prevKv: KeyValue | null;
}

export function makeEvent(): Event {
  return { type: 0, kv: null, prevKv: null };
}

export const Event = defineByHand<Event>(
  'mvccpb.Event',
  { type: enumeration(1, EventType), kv: message(2, () => KeyValue), prevKv: message(3, () => KeyValue) },
  { make: makeEvent, read: readEvent, write: writeEvent },
);

export function readEvent(r: Reader): Event {
  const m = makeEvent();
  while (r.pos < r.end) {
    const tag = r.tag();
    switch (tag) {
      case 8:
        m.type = r.int32();
        break;
      case 18:
        m.kv = readKeyValueField(r);
        break;
      case 26:
        m.prevKv = readKeyValueField(r);
        break;
      default:
        r.skip(tag, Event.known);
    }
  }
  return m;
}

export function writeEvent(w: Writer, m: Event): void {
  writeKeyValueField(w, 26, m.prevKv);
  writeKeyValueField(w, 18, m.kv);
  w.intField(8, m.type);
}

/** Tag of WatchResponse.events. */
const EVENTS_TAG = 90;

/**
 * Encodes an event around marshalled KeyValues, which are copied unchanged. The result has the tag and the length of a field
 * of a WatchResponse, so that all responses can share it.
 */
export function encodeEventField(type: number, kv: Buffer, prevKv: Buffer | null, slab: Slab | null = null): Buffer {
  // Written forwards and in place: the scratch writer would copy the rows twice.
  const length = eventBytes(type, kv.length, prevKv?.length ?? 0);
  const field = slab?.take(rowFieldBytes(length)) ?? Buffer.allocUnsafe(rowFieldBytes(length));
  let at = putHead(field, 0, EVENTS_TAG, length);
  if (type !== EventType.PUT) at = putHead(field, at, 8, type);
  at = putHead(field, at, 18, kv.length);
  field.set(kv, at);
  if (prevKv !== null) field.set(prevKv, putHead(field, at + kv.length, 26, prevKv.length));
  return field;
}

export function decodeEventField(field: Buffer): Event {
  const r = new Reader(field);
  r.tag();
  r.enter();
  return readEvent(r);
}

/** Bytes of an event, without tag and length, whose rows have these sizes. @param prevKvBytes 0: there is no previous row */
export function eventBytes(type: number, kvBytes: number, prevKvBytes: number): number {
  return (
    (type === EventType.PUT ? 0 : 2) + rowFieldBytes(kvBytes) + (prevKvBytes === 0 ? 0 : rowFieldBytes(prevKvBytes))
  );
}

/** Bytes that `encodeDeletedKeyValue` adds to the row of a tombstone. */
export function modRevisionBytes(revision: number): number {
  let bytes = 2;
  for (let rest = revision; rest > 127; rest = Math.floor(rest / 128)) bytes++;
  return bytes;
}

/** Bytes of a row of `length` bytes as a field: tag, length and row. */
export function rowFieldBytes(length: number): number {
  let bytes = 2 + length;
  for (let rest = length; rest > 127; rest >>>= 7) bytes++;
  return bytes;
}

/** Bytes of a stored row besides the field of its value. */
export function rowBytesBesideValue(
  keyBytes: number,
  createRevision: number,
  modRevision: number,
  version: number,
  lease: bigint,
): number {
  // All numbers take as many bytes as a revision of their size. A negative ID has ten bytes and a tag.
  const leaseBytes = lease === 0n ? 0 : lease < 0n ? 11 : modRevisionBytes(Number(lease));
  const numbers = modRevisionBytes(createRevision) + modRevisionBytes(modRevision) + modRevisionBytes(version);
  return rowFieldBytes(keyBytes) + numbers + leaseBytes;
}

/** Returns the length of a value from the bytes of its field. */
export function valueBytesOfField(fieldBytes: number): number {
  let length = Math.max(fieldBytes - 2, 0);
  while (length > 0 && rowFieldBytes(length) > fieldBytes) length--;
  return length;
}

/** Writes a tag, and a length or another small number. @returns their end */
function putHead(out: Buffer, start: number, tag: number, number: number): number {
  let at = start;
  let rest = number;
  out[at++] = tag;
  for (; rest > 127; rest >>>= 7) out[at++] = rest | 128;
  out[at++] = rest;
  return at;
}

/** Reads a nested KeyValue after its tag. */
export function readKeyValueField(r: Reader): KeyValue {
  const outer = r.enter();
  const kv = readKeyValue(r);
  r.leave(outer);
  return kv;
}

export function writeKeyValueField(w: Writer, tag: number, kv: KeyValue | null): void {
  if (kv === null) return;
  const mark = w.size;
  writeKeyValue(w, kv);
  w.close(tag, mark);
}
