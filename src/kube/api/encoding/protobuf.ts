/**
 * Decodes `application/vnd.kubernetes.protobuf` to JSON with the type tables. Layout: four bytes `k8s\0`, then Unknown
 * {1: TypeMeta {1: apiVersion, 2: kind}, 2: raw, 3: contentEncoding, 4: contentType}, with the object in `raw`. Zero
 * values are kept; conform() drops those that mean "not set".
 */

import { formatDuration } from '../../../base/go/duration.js';
import { ApiError, badRequest } from '../api-error.js';
import { isJsonObject, sourceTexts } from '../json-value.js';
import type { JsonObject, JsonValue, Loose } from '../object.js';
import { parseApiVersion } from '../object.js';
import { microTimeText, timeText } from '../time-text.js';
import { findMessage, refOf } from '../types/groups.js';
import type { Field, FieldType, Message, ScalarType } from '../types/line.js';
import { parseLine } from '../types/line.js';
import { CONTAINERS_MAX, checkName, parseJsonText, TextError, tooManyParts } from './json-text.js';
import { BYTES, FIXED64, ProtobufError, ProtobufReader, VARINT } from './protobuf-reader.js';

const MAGIC = Buffer.from('k8s\0', 'latin1');
/** Maximum nesting of messages. Kubernetes objects stay below 20. */
const DEPTH_MAX = 100;

/**
 * Decodes a body.
 * @throws ApiError 400 with the path of the first malformed byte
 */
export function decodeProtobuf(body: Buffer): JsonObject {
  const decoder = new Decoder();
  try {
    return decoder.envelope(body);
  } catch (error) {
    if (error instanceof ApiError) throw error;
    if (!(error instanceof ProtobufError || error instanceof TextError)) throw error;
    const where = decoder.place.length === 0 ? 'the envelope' : decoder.place.join('.');
    throw badRequest(`the protobuf body cannot be read at ${where}: ${error.message}`);
  }
}

/** Tag of a length-delimited field. */
function tagOf(number: number): number {
  return number * 8 + BYTES;
}

const plans = new WeakMap<Message, ReadonlyMap<number, Field>>();

function planOf(known: Message): ReadonlyMap<number, Field> {
  let plan = plans.get(known);
  if (plan === undefined) {
    plan = new Map(known.fields.map((field) => [field.number, field]));
    plans.set(known, plan);
  }
  return plan;
}

class Decoder {
  /** Current path, which remains after an error to locate it. */
  readonly place: string[] = [];
  #depth = 0;
  #messages = 0;

  envelope(body: Buffer): JsonObject {
    if (!body.subarray(0, MAGIC.length).equals(MAGIC)) throw new ProtobufError('it does not begin with k8s\\0');
    const reader = new ProtobufReader(body, MAGIC.length);
    const type = { apiVersion: '', kind: '' };
    let raw: Buffer = Buffer.alloc(0);
    let encoding = '';
    while (!reader.done) {
      const tag = reader.tag();
      if (tag === tagOf(1)) this.#fields(type, TYPE_META, reader.bytes());
      else if (tag === tagOf(2)) raw = reader.bytes();
      else if (tag === tagOf(3)) encoding = reader.string();
      else reader.skip(tag & 7);
    }
    if (encoding !== '') throw new ProtobufError(`content encoding ${JSON.stringify(encoding)} is not supported`);
    const { apiVersion, kind } = type;
    const { group, version } = parseApiVersion(apiVersion);
    const ref = refOf(group, version, kind);
    if (ref === undefined) {
      throw badRequest(
        kind === ''
          ? "Object 'Kind' is missing in the protobuf body"
          : `no kind ${JSON.stringify(kind)} is registered for version ${JSON.stringify(apiVersion)}`,
      );
    }
    this.place.push(kind);
    const object = this.message({ apiVersion, kind }, ref, raw);
    this.place.pop();
    return object;
  }

  /** Decodes a struct into `out`. */
  message(out: JsonObject, ref: string, bytes: Buffer): JsonObject {
    const known = findMessage(ref);
    if (known === undefined) throw new ProtobufError(`no type ${ref}`);
    return this.#fields(out, known, bytes);
  }

  /** Bounds the objects that a body makes, as in JSON: an empty message takes two bytes. */
  #count(): void {
    if (++this.#messages > CONTAINERS_MAX) throw tooManyParts(`${CONTAINERS_MAX} messages`);
  }

  #fields(out: JsonObject, known: Message, bytes: Buffer): JsonObject {
    this.#count();
    if (++this.#depth > DEPTH_MAX) throw new ProtobufError('exceeded max depth');
    const plan = planOf(known);
    const reader = new ProtobufReader(bytes);
    while (!reader.done) {
      const tag = reader.tag();
      const field = plan.get(tag >>> 3);
      if (field === undefined) {
        reader.skip(tag & 7);
        continue;
      }
      this.place.push(field.name);
      this.#property(out, field, tag & 7, reader);
      this.place.pop();
    }
    this.#depth--;
    return out;
  }

  #property(out: JsonObject, { name, type, inline, repeated }: Field, wireType: number, reader: ProtobufReader): void {
    if (inline && type.of === 'message') {
      expectWire(wireType, BYTES);
      this.message(out, type.ref, reader.bytes());
    } else if (type.of === 'map') {
      expectWire(wireType, BYTES);
      this.#entry((out[name] ??= {}) as JsonObject, type.value, reader.bytes());
    } else if (!repeated) {
      // Protobuf merges repeated occurrences of a struct.
      out[name] = this.#value(type, wireType, reader, out[name]) ?? null;
    } else {
      const list = (out[name] ??= []) as JsonValue[];
      if (wireType === BYTES && type.of === 'scalar' && !isBytes(type.scalar)) {
        const packed = new ProtobufReader(reader.bytes());
        while (!packed.done) list.push(scalar(type.scalar, wireOf(type), packed));
      } else {
        list.push(this.#value(type, wireType, reader) ?? null);
      }
    }
  }

  #entry(map: JsonObject, type: FieldType, bytes: Buffer): void {
    this.#count();
    const reader = new ProtobufReader(bytes);
    let key = '';
    let item: JsonValue | undefined;
    while (!reader.done) {
      const tag = reader.tag();
      if (tag === tagOf(1)) key = reader.string();
      else if (tag >>> 3 === 2) item = this.#value(type, tag & 7, reader);
      else reader.skip(tag & 7);
    }
    checkName(key);
    // An entry without a value has the zero value, decoded from empty bytes.
    const wireType = type.of === 'scalar' ? wireOf(type) : BYTES;
    map[key] = item ?? this.#value(type, wireType, new ProtobufReader(Buffer.alloc(8))) ?? null;
  }

  #value(type: FieldType, wireType: number, reader: ProtobufReader, before?: JsonValue): JsonValue | undefined {
    if (type.of === 'scalar') return scalar(type.scalar, wireType, reader);
    expectWire(wireType, BYTES);
    if (type.of === 'map') throw new ProtobufError('a map in a map');
    const bytes = reader.bytes();
    const special = SPECIAL.get(type.ref);
    if (special !== undefined) return special.read(this.#fields({}, special.content, bytes), this);
    const out = typeof before === 'object' && before !== null && !Array.isArray(before) ? before : {};
    return this.message(out, type.ref, bytes);
  }
}

function isBytes(type: ScalarType): boolean {
  return type === 's' || type === 'y';
}

function wireOf(type: { readonly scalar: ScalarType }): number {
  if (isBytes(type.scalar)) return BYTES;
  return type.scalar === 'd' ? FIXED64 : VARINT;
}

function expectWire(actual: number, wanted: number): void {
  if (actual !== wanted) throw new ProtobufError(`wire type ${actual} where ${wanted} is expected`);
}

function scalar(type: ScalarType, wireType: number, reader: ProtobufReader): JsonValue {
  expectWire(wireType, wireOf({ scalar: type }));
  switch (type) {
    case 's':
      return reader.string();
    case 'y':
      return reader.bytes().toString('base64');
    case 'b':
      return reader.bool();
    case 'i':
      return reader.int32();
    case 'l':
      return reader.int64();
    case 'u':
      return reader.uint32();
    case 'U':
      return reader.uint64();
    case 'd':
      return finite(reader.double());
  }
}

function finite(number: number): number {
  if (!Number.isFinite(number)) throw new ProtobufError('a number that JSON does not have');
  return number;
}

/** @param text fields of a message, as in the type tables */
const contentOf = (text: string): Message => parseLine(`Content = ${text}`, 'apiextensions.v1');
const TYPE_META = contentOf('1 apiVersion s; 2 kind s');

/** Returns the JSON form of a message; undefined if it is not set. */
type Read = (content: Loose, decoder: Decoder) => JsonValue | undefined;

/** An empty message means that the time is not set. */
const timeBy =
  (print: (seconds: number, micros: number) => string): Read =>
  ({ seconds, nanos }) => {
    if (seconds === undefined && nanos === undefined) return undefined;
    return print(Number(seconds ?? 0), Math.min(Math.max(Math.floor((nanos ?? 0) / 1000), 0), 999_999));
  };

const json: Read = ({ raw = '' }, decoder) => {
  const bytes = Buffer.from(raw, 'base64');
  if (bytes.length === 0) return undefined;
  if (bytes.subarray(0, MAGIC.length).equals(MAGIC)) return decoder.envelope(bytes);
  const { value, text } = parseJsonText(bytes.toString());
  if (isJsonObject(value)) sourceTexts.set(value, text);
  return value;
};

const TIME = '1 seconds l; 2 nanos i';
const RAW = '1 raw y';
const TEXTS = '1 items s*';
const textsOf: Read = ({ items = [] }) => items;

/** Messages whose JSON form is no struct. */
const SPECIAL = new Map(
  (
    [
      ['meta.v1/Time', TIME, timeBy((seconds) => timeText(seconds * 1000))],
      ['meta.v1/MicroTime', TIME, timeBy(microTimeText)],
      ['meta.v1/Duration', '1 nanos l', ({ nanos = 0 }) => formatDuration(BigInt(nanos))],
      ['resource/Quantity', '1 text s', ({ text }) => text || '0'],
      [
        'intstr/IntOrString',
        '1 type l; 2 number i; 3 text s',
        ({ type = 0, number = 0, text = '' }) => (type === 0 ? number : text),
      ],
      ['meta.v1/FieldsV1', RAW, json],
      ['runtime/RawExtension', RAW, json],
      ['runtime/JSON', RAW, json],
      [
        'runtime/JSONSchemaPropsOrArray',
        '1 schema JSONSchemaProps; 2 list JSONSchemaProps*',
        ({ schema, list }) => list ?? schema,
      ],
      [
        'runtime/JSONSchemaPropsOrStringArray',
        '1 schema JSONSchemaProps; 2 list s*',
        ({ schema, list }) => list ?? schema,
      ],
      [
        'runtime/JSONSchemaPropsOrBool',
        '1 allows b; 2 schema JSONSchemaProps',
        ({ allows = false, schema }) => schema ?? allows,
      ],
      ['meta.v1/Verbs', TEXTS, textsOf],
      ['authentication.v1/ExtraValue', TEXTS, textsOf],
      ['authorization.v1/ExtraValue', TEXTS, textsOf],
      ['certificates.v1/ExtraValue', TEXTS, textsOf],
    ] satisfies [ref: string, fields: string, read: Read][]
  ).map(([ref, fields, read]) => [ref, { content: contentOf(fields), read }]),
);
