/** Encodes objects as `application/vnd.kubernetes.protobuf`, in the layout that `protobuf.ts` reads. */

import type { JsonObject, JsonValue } from '../object.js';
import { parseApiVersion } from '../object.js';
import { findMessage, refOf } from '../types/groups.js';
import type { FieldType, ScalarType } from '../types/line.js';
import { BYTES, FIXED64, VARINT } from './protobuf-reader.js';
import { rawText } from './raw-json.js';
import { jsonText } from './whole-json.js';

const MAGIC = Buffer.from('k8s\0', 'latin1');

/** Grows as needed. Lengths are written after their content, which then moves to make room. */
class Writer {
  #bytes = Buffer.allocUnsafe(8192);
  #end = 0;

  take(): Buffer {
    const taken = Buffer.from(this.#bytes.subarray(0, this.#end));
    this.#end = 0;
    return taken;
  }

  varint(value: number | bigint): void {
    this.#reserve(10);
    // Negative numbers have ten bytes, as 64-bit ones.
    const isWide = typeof value === 'bigint' || value < 0;
    let rest = isWide ? BigInt.asUintN(64, BigInt(value)) : 0n;
    for (; rest > 127n; rest >>= 7n) this.#bytes[this.#end++] = Number(rest & 127n) | 128;
    let small = isWide ? Number(rest) : value;
    for (; small > 127; small = Math.floor(small / 128)) this.#bytes[this.#end++] = (small % 128) | 128;
    this.#bytes[this.#end++] = small;
  }

  double(value: number): void {
    this.#reserve(8);
    this.#end = this.#bytes.writeDoubleLE(value, this.#end);
  }

  bytes(number: number, content: Buffer): void {
    this.varint(number * 8 + BYTES);
    this.varint(content.length);
    this.#reserve(content.length);
    this.#end += content.copy(this.#bytes, this.#end);
  }

  text(number: number, text: string): void {
    this.varint(number * 8 + BYTES);
    if (text.length < 128 && this.#ascii(text)) return;
    const length = Buffer.byteLength(text);
    this.varint(length);
    this.#reserve(length);
    this.#end += this.#bytes.write(text, this.#end);
  }

  /** Writes a short text with its length, faster than Buffer does. @returns false if it is not ASCII */
  #ascii(text: string): boolean {
    this.#reserve(128);
    const start = this.#end + 1;
    for (let i = 0; i < text.length; i++) {
      const code = text.charCodeAt(i);
      if (code > 127) return false;
      this.#bytes[start + i] = code;
    }
    this.#bytes[this.#end] = text.length;
    this.#end = start + text.length;
    return true;
  }

  /** Writes the tag, and room for a length of one byte. @returns what `close` needs */
  open(number: number): number {
    this.varint(number * 8 + BYTES);
    this.#reserve(1);
    return ++this.#end;
  }

  close(start: number): void {
    const length = this.#end - start;
    if (length < 128) {
      this.#bytes[start - 1] = length;
      return;
    }
    const more = length < 2 ** 14 ? 1 : length < 2 ** 21 ? 2 : length < 2 ** 28 ? 3 : 4;
    this.#reserve(more);
    this.#bytes.copyWithin(start + more, start, this.#end);
    this.#end = start - 1;
    this.varint(length);
    this.#end += length;
  }

  #reserve(more: number): void {
    if (this.#end + more <= this.#bytes.length) return;
    const longer = Buffer.allocUnsafe(2 * (this.#end + more));
    this.#bytes.copy(longer, 0, 0, this.#end);
    this.#bytes = longer;
  }
}

const out = new Writer();

/** Writes the content of a message whose JSON form is no struct. */
type Special = (value: JsonValue) => void;

const time: Special = (value) => {
  const micros = /\.(\d{6})Z$/.exec(String(value))?.[1] ?? '0';
  scalar(1, 'l', Math.floor(Date.parse(String(value)) / 1000));
  scalar(2, 'i', Number(micros) * 1000);
};
const strings: Special = (value) => {
  for (const one of value as string[]) out.text(1, one);
};

const SPECIAL: Readonly<Record<string, Special>> = {
  'meta.v1/Time': time,
  'meta.v1/MicroTime': time,
  'resource/Quantity': (value) => out.text(1, String(value)),
  'intstr/IntOrString': (value) => {
    scalar(1, 'l', typeof value === 'number' ? 0 : 1);
    if (typeof value === 'number') scalar(2, 'i', value);
    else out.text(3, String(value));
  },
  'meta.v1/FieldsV1': (value) => out.text(1, jsonText(value)),
  'runtime/RawExtension': (value) => out.text(1, rawText(value)),
  'meta.v1/Verbs': strings,
  'authentication.v1/ExtraValue': strings,
  'authorization.v1/ExtraValue': strings,
  'certificates.v1/ExtraValue': strings,
};

function scalar(number: number, type: ScalarType, value: JsonValue): void {
  if (type === 's') return out.text(number, String(value));
  if (type === 'y') return out.bytes(number, Buffer.from(String(value), 'base64'));
  out.varint(number * 8 + (type === 'd' ? FIXED64 : VARINT));
  if (type === 'd') out.double(Number(value));
  else out.varint(typeof value === 'bigint' ? value : Number(value));
}

function field(number: number, type: FieldType, value: JsonValue): void {
  if (type.of === 'scalar') return scalar(number, type.scalar, value);
  if (type.of === 'map') {
    for (const [name, item] of Object.entries(value as JsonObject)) {
      const start = out.open(number);
      out.text(1, name);
      if (item !== null && item !== undefined) field(2, type.value, item);
      out.close(start);
    }
    return;
  }
  const start = out.open(number);
  const special = SPECIAL[type.ref];
  if (special === undefined) message(type.ref, value as JsonObject);
  else special(value);
  out.close(start);
}

function message(ref: string, object: JsonObject): void {
  for (const { name, number, type, repeated, inline } of findMessage(ref)!.fields) {
    const value = inline ? object : object[name];
    if (value === undefined || value === null) continue;
    if (repeated) for (const item of value as JsonValue[]) field(number, type, item);
    else field(number, type, value);
  }
}

/** Whether the tables have all that the kind's messages need. Definitions hold schemas of their own form. */
export function hasProtobuf({ schema, group }: { schema: { ref?: string | undefined }; group: string }): boolean {
  return schema.ref !== undefined && !['apiextensions.k8s.io', 'metrics.k8s.io'].includes(group);
}

function envelope(apiVersion: string, kind: string, raw: Buffer): Buffer {
  const type = out.open(1);
  out.text(1, apiVersion);
  out.text(2, kind);
  out.close(type);
  out.bytes(2, raw);
  return Buffer.concat([MAGIC, out.take()]);
}

/** @param object of a kind for which hasProtobuf is true, or a Status */
export function encodeProtobuf(object: JsonObject): Buffer {
  const { apiVersion, kind } = object as { apiVersion: string; kind: string };
  const { group, version } = parseApiVersion(apiVersion);
  message(refOf(group, version, kind)!, object);
  return envelope(apiVersion, kind, out.take());
}

/** Encodes a list without its items, or with some that are encoded. @param items of `encodeItem` */
export function encodeProtobufList(head: JsonObject, items: readonly Buffer[]): Buffer {
  const { apiVersion, kind, metadata } = head as { apiVersion: string; kind: string; metadata: JsonObject };
  field(1, { of: 'message', ref: 'meta.v1/ListMeta' }, metadata);
  return envelope(apiVersion, kind, Buffer.concat([out.take(), ...items]));
}

/** Encodes an item as it stands in a list. */
export function encodeItem(ref: string, object: JsonObject): Buffer {
  field(2, { of: 'message', ref }, object);
  return out.take();
}

/** Encodes an event of a watch, with its length before it. */
export function encodeWatchEvent(type: string, object: Buffer): Buffer {
  out.text(1, type);
  const start = out.open(2);
  out.bytes(1, object);
  out.close(start);
  const event = out.take();
  const length = Buffer.alloc(4);
  length.writeUInt32BE(event.length);
  return Buffer.concat([length, event]);
}
