import type { Known } from './reader.js';
import { EMPTY, NO_TXN_LIMITS, Reader } from './reader.js';
import type { Writer } from './writer.js';
import { scratch } from './writer.js';

/**
 * JavaScript form of a field's value. Kinds with the same protobuf type differ only in this.
 *
 * | kind | protobuf | JavaScript |
 * |---|---|---|
 * | key | bytes | latin1 string, one char a byte |
 * | text | bytes | UTF-8 string |
 * | bytes | bytes | Buffer, a view |
 * | string | string | string |
 * | int / uint | int64 / uint64 | number, saturating at +-Number.MAX_SAFE_INTEGER |
 * | wide | int64 | number, or bigint beyond +-Number.MAX_SAFE_INTEGER |
 * | id / uid | int64 / uint64 | bigint |
 * | bool, enum, uint32 | the same | boolean, number, number |
 * | message | message | object, or null if absent |
 */
export type Kind =
  | 'key'
  | 'text'
  | 'bytes'
  | 'string'
  | 'int'
  | 'uint'
  | 'wide'
  | 'id'
  | 'uid'
  | 'bool'
  | 'enum'
  | 'uint32'
  | 'message';

export type EnumTable = Readonly<Record<string, number>>;

/** Properties that hold the state of a oneof: the number of the field that is set (0: none), and its value. */
export interface Oneof {
  readonly tag: string;
  /** Property for the value of any field; null: each field has its own. */
  readonly value: string | null;
  /** Name in the .proto file. */
  readonly proto: string;
}

/** Field of a message. `Value` is the type of the property, for the compiler only. */
export interface Field<Value = unknown> {
  readonly number: number;
  readonly kind: Kind;
  readonly repeated: boolean;
  readonly packed: boolean;
  /** Writes the field even if it is zero, as raftpb and walpb (proto2) do. */
  readonly always: boolean;
  /** Name in the .proto file and in the JSON gateway; null: the property's name in snake case. */
  readonly proto: string | null;
  readonly message: (() => AnyCodec) | null;
  readonly enums: EnumTable | null;
  readonly oneof: Oneof | null;
  readonly value?: Value;
}

/** Field with its names: `name` of the property, `proto` in the .proto file. */
export interface NamedField extends Field {
  readonly name: string;
  readonly proto: string;
}

export type Shape = Readonly<Record<string, Field>>;
export type MessageOf<S extends Shape> = { -readonly [K in keyof S]: S[K] extends Field<infer V> ? V : never };

/** Message for encoding. Absent properties are zero. */
export type Input<T> = { readonly [K in keyof T]?: T[K] extends (infer V)[] ? readonly V[] : T[K] };

/** Encodes, decodes and describes one type of message. */
export interface Codec<T> {
  /** Name with the package: `etcdserverpb.PutRequest`. */
  readonly name: string;
  /** Fields in ascending order of their numbers. */
  readonly fields: readonly NamedField[];
  readonly known: Known;
  /** Creates a message with every property set, always in the same order, so that all have one hidden class. */
  make(init?: Partial<T>): T;
  /** @throws WireError */
  decode(buf: Buffer): T;
  /** Absent properties of `message` are zero. @returns bytes owned by the caller */
  encode(message: Input<T>): Buffer;
  /** Reads up to `r.end`. @throws WireError */
  read(r: Reader): T;
  write(w: Writer, message: Input<T>): void;
}

// biome-ignore lint/suspicious/noExplicitAny: a codec is invariant in its message; tables hold them all.
export type AnyCodec = Codec<any>;
/** Message type of a codec: `MessageType<typeof PutRequest>`. */
export type MessageType<C> = C extends Codec<infer T> ? T : never;

/** Hand-written methods that replace those of the field table. */
export interface ByHand<T> {
  make(): T;
  read(r: Reader): T;
  write(w: Writer, message: T): void;
}

function field<V>(number: number, kind: Kind, proto?: string): Field<V> {
  return {
    number,
    kind,
    repeated: false,
    packed: false,
    always: false,
    proto: proto ?? null,
    message: null,
    enums: null,
    oneof: null,
  };
}

export const key = (n: number, proto?: string) => field<string>(n, 'key', proto);
export const text = (n: number, proto?: string) => field<string>(n, 'text', proto);
/** Named, so that declarations say `Buffer`: the inferred type has an argument that TypeScript before 5.7 refuses. */
export type BytesField = Field<Buffer>;
export const bytes = (n: number, proto?: string): BytesField => field<Buffer>(n, 'bytes', proto);
export const string = (n: number, proto?: string) => field<string>(n, 'string', proto);
export const int = (n: number, proto?: string) => field<number>(n, 'int', proto);
export const uint = (n: number, proto?: string) => field<number>(n, 'uint', proto);
/** int64 as a number, or a bigint beyond 2^53. For ids that clients choose. */
export const wide = (n: number, proto?: string) => field<number | bigint>(n, 'wide', proto);
export const id = (n: number, proto?: string) => field<bigint>(n, 'id', proto);
export const uid = (n: number, proto?: string) => field<bigint>(n, 'uid', proto);
export const bool = (n: number, proto?: string) => field<boolean>(n, 'bool', proto);
export const uint32 = (n: number, proto?: string) => field<number>(n, 'uint32', proto);
export const enumeration = (n: number, enums: EnumTable, proto?: string): Field<number> => ({
  ...field<number>(n, 'enum', proto),
  enums,
});
/** `of` is a function because messages refer to each other before they are defined. */
export const message = <T>(n: number, of: () => Codec<T>, proto?: string): Field<T | null> => ({
  ...field<T | null>(n, 'message', proto),
  message: of,
});
export const list = <V>(one: Field<V>): Field<NonNullable<V>[]> =>
  ({ ...one, repeated: true }) as Field<NonNullable<V>[]>;
export const packed = (one: Field<number>): Field<number[]> =>
  ({ ...one, repeated: true, packed: true }) as unknown as Field<number[]>;
export const always = <V>(one: Field<V>): Field<V> => ({ ...one, always: true });

/** Defines the fields of a oneof. @param proto its name in the .proto file */
export function oneof(proto: string, tag: string, value: string | null, fields: Shape): Shape {
  return Object.fromEntries(Object.entries(fields).map(([k, f]) => [k, { ...f, oneof: { tag, value, proto } }]));
}

/** Defines a message by its field table. */
export function define<S extends Shape>(name: string, shape: S): Codec<MessageOf<S>> {
  return new TableCodec<MessageOf<S>>(name, shape);
}

/** Defines a message with a codec of its own; the field table only describes it. */
export function defineByHand<T>(name: string, shape: Shape, hand: ByHand<T>): Codec<T> {
  return new HandCodec<T>(name, shape, hand);
}

type Loose = Record<string, unknown>;

class TableCodec<T> implements Codec<T> {
  readonly name: string;
  readonly #shape: Shape;
  #fields: readonly NamedField[] | null = null;
  #byTag: Map<number, NamedField> | null = null;
  #template: Loose | null = null;
  #lists: string[] = [];

  constructor(name: string, shape: Shape) {
    this.name = name;
    this.#shape = shape;
  }

  get fields(): readonly NamedField[] {
    this.#fields ??= Object.entries(this.#shape)
      .map(([name, f]) => ({ ...f, name, proto: f.proto ?? snakeCase(name) }))
      .sort((a, b) => a.number - b.number);
    return this.#fields;
  }

  get known(): Known {
    const names: Record<number, string> = {};
    for (const f of this.fields) names[f.number] = goName(f.proto);
    return { name: this.name.slice(this.name.lastIndexOf('.') + 1), fields: names };
  }

  make(init?: Partial<T>): T {
    const out = this.#blank();
    for (const name of this.#lists) out[name] = [];
    return init === undefined ? (out as T) : (Object.assign(out, init) as T);
  }

  /** Object with all properties set; all lists share one empty array. */
  #blank(): Loose {
    if (this.#template === null) {
      this.#template = {};
      for (const f of this.fields) {
        if (f.oneof !== null) {
          this.#template[f.oneof.tag] = 0;
          if (f.oneof.value !== null) {
            this.#template[f.oneof.value] = null;
            continue;
          }
        }
        this.#template[f.name] = f.repeated ? NONE : zeroOf(f.kind);
        if (f.repeated) this.#lists.push(f.name);
      }
    }
    return { ...this.#template };
  }

  decode(buf: Buffer): T {
    return this.read(new Reader(buf));
  }

  encode(message: Input<T>): Buffer {
    this.write(scratch.reset(), message);
    return scratch.finish();
  }

  read(r: Reader): T {
    const out = this.make() as Loose;
    this.#byTag ??= new Map(this.fields.map((f) => [f.number * 8 + wireTypeOf(f.kind), f]));
    while (r.pos < r.end) {
      const tag = r.tag();
      const f = this.#byTag.get(tag);
      if (f !== undefined) {
        if (f.repeated) (out[f.name] as unknown[]).push(readOne(r, f));
        else if (f.oneof === null) out[f.name] = readOne(r, f);
        else this.#readMember(r, f, f.oneof, out);
      } else if (!this.#maybeReadPacked(r, tag, out)) r.skip(tag, this.known);
    }
    return out as T;
  }

  #readMember(r: Reader, f: NamedField, oneof: Oneof, out: Loose): void {
    for (const other of this.fields) {
      if (other.oneof?.tag === oneof.tag && oneof.value === null) out[other.name] = zeroOf(other.kind);
    }
    out[oneof.tag] = f.number;
    out[oneof.value ?? f.name] = readOne(r, f);
  }

  /** Reads a packed list, which has the wire type of bytes. The caller has tried the plain form. */
  #maybeReadPacked(r: Reader, tag: number, out: Loose): boolean {
    if ((tag & 7) !== 2) return false;
    const f = this.#byTag?.get(tag - 2);
    if (f?.packed !== true) return false;
    const outer = r.enter();
    while (r.pos < r.end) (out[f.name] as unknown[]).push(readOne(r, f));
    r.leave(outer);
    return true;
  }

  write(w: Writer, message: Input<T>): void {
    const from = message as Loose;
    const fields = this.fields;
    for (let i = fields.length - 1; i >= 0; i--) {
      const f = fields[i] as NamedField;
      if (f.oneof !== null) {
        if (from[f.oneof.tag] === f.number) writeField(w, f, from[f.oneof.value ?? f.name], true);
        continue;
      }
      const value = from[f.name];
      if (value === undefined) {
        if (f.always) writeField(w, f, zeroOf(f.kind), true);
      } else if (f.packed) {
        writePacked(w, f, value as number[]);
      } else if (f.repeated) {
        const items = value as unknown[];
        for (let j = items.length - 1; j >= 0; j--) writeField(w, f, items[j], true);
      } else writeField(w, f, value, f.always);
    }
  }
}

class HandCodec<T> extends TableCodec<T> {
  readonly #hand: ByHand<T>;

  constructor(name: string, shape: Shape, hand: ByHand<T>) {
    super(name, shape);
    this.#hand = hand;
  }

  override make(init?: Partial<T>): T {
    const out = this.#hand.make();
    return init === undefined ? out : (Object.assign(out as object, init as object) as T);
  }

  override read(r: Reader): T {
    return this.#hand.read(r);
  }

  override write(w: Writer, message: Input<T>): void {
    this.#hand.write(w, this.make(message as Partial<T>));
  }
}

const NONE: readonly never[] = Object.freeze([]);

function zeroOf(kind: Kind): unknown {
  switch (kind) {
    case 'key':
    case 'text':
    case 'string':
      return '';
    case 'bytes':
      return EMPTY;
    case 'id':
    case 'uid':
      return 0n;
    case 'bool':
      return false;
    case 'message':
      return null;
    default:
      return 0;
  }
}

function wireTypeOf(kind: Kind): number {
  switch (kind) {
    case 'key':
    case 'text':
    case 'string':
    case 'bytes':
    case 'message':
      return 2;
    default:
      return 0;
  }
}

function readOne(r: Reader, f: NamedField): unknown {
  switch (f.kind) {
    case 'key':
      return r.latin1();
    case 'text':
    case 'string':
      return r.utf8();
    case 'bytes':
      return r.bytes();
    case 'int':
      return r.int();
    case 'uint':
      return r.uint();
    case 'wide':
      return r.wide();
    case 'id':
      return r.id();
    case 'uid':
      return r.uid();
    case 'bool':
      return r.bool();
    case 'enum':
      return r.int32();
    case 'uint32':
      return r.uint32();
    case 'message': {
      const outer = r.enter();
      const value = (f.message as () => AnyCodec)().read(r);
      r.leave(outer);
      return value;
    }
  }
}

/** @param zeros write zeros too; an absent message is never written */
export function writeField(w: Writer, f: NamedField, value: unknown, zeros: boolean): void {
  const tag = f.number * 8 + wireTypeOf(f.kind);
  switch (f.kind) {
    case 'key':
      if (zeros || value !== '') w.latin1(tag, value as string);
      break;
    case 'text':
    case 'string':
      if (zeros || value !== '') w.utf8(tag, value as string);
      break;
    case 'bytes':
      if (zeros || (value as Buffer).length !== 0) w.bytes(tag, value as Buffer);
      break;
    case 'wide':
      w.wideField(tag, value as number | bigint);
      break;
    case 'id':
    case 'uid':
      if (zeros || value !== 0n) {
        w.id(value as bigint);
        w.varint(tag);
      }
      break;
    case 'bool':
      if (zeros || value === true) {
        w.varint(value === true ? 1 : 0);
        w.varint(tag);
      }
      break;
    case 'message':
      if (value !== null) {
        const mark = w.size;
        (f.message as () => AnyCodec)().write(w, value as Loose);
        w.close(tag, mark);
      }
      break;
    default:
      if (zeros || value !== 0) {
        w.int(value as number);
        w.varint(tag);
      }
  }
}

function writePacked(w: Writer, f: NamedField, items: number[]): void {
  if (items.length === 0) return;
  const mark = w.size;
  for (let i = items.length - 1; i >= 0; i--) w.int(items[i] as number);
  w.close(f.number * 8 + 2, mark);
}

function snakeCase(name: string): string {
  return name.replace(/[A-Z]/g, (c) => `_${c.toLowerCase()}`);
}

/** Name that Go's generator gives a field: `range_end` becomes RangeEnd, `peerURLs` PeerURLs, `member_ID` Member_ID. */
function goName(proto: string): string {
  const first = proto.charAt(0).toUpperCase() + proto.slice(1);
  return first.replace(/_([a-z])/g, (_, c: string) => c.toUpperCase());
}

/** Decodes a client's request, which every release of etcd must be able to read in the log. @throws WireError, TxnTooLarge */
export function decodeRequest<T>(codec: Codec<T>, buf: Buffer, txnLimits = NO_TXN_LIMITS): T {
  const reader = new Reader(buf, 0, buf.length, true);
  reader.txnLimits = txnLimits;
  return codec.read(reader);
}
