import fc from 'fast-check';
import type { AnyCodec, NamedField } from '../../../../src/base/wire/index.js';
import { varint } from '../mutate.js';
import { anyOf, bytes, mostly } from './parts.js';

/** A message with odd values, which the codecs would not write. A string is the name of an enum's value in JSON. */
export type Fields = readonly (readonly [NamedField, bigint | string | Buffer | Fields])[];

export const PROTOTYPE_NAMES = ['constructor', '__proto__', 'toString', 'hasOwnProperty'];

const EDGES = [7n, 16n, 31n, 32n, 53n, 63n].flatMap((bits) => [(1n << bits) - 1n, 1n << bits, -(1n << bits)]);
/** Small numbers meet the revisions and leases of other requests. */
const integer = mostly(fc.bigInt(0n, 6n), anyOf([-1n, -2n, 9_000_000_000n, 9_000_000_001n, ...EDGES]), 3);

const oddText = fc.oneof(
  anyOf(['', '\0', ' ', '"', '\n', '\ufeff', '"id":1', '$&', ...PROTOTYPE_NAMES]).map((text) => Buffer.from(text)),
  fc
    .tuple(anyOf([72, 73, 5000, 32_768, 32_769, 70_000]), anyOf([0x61, 0xff, 0]))
    .map(([length, fill]) => Buffer.alloc(length, fill)),
  bytes(),
);

const url = fc
  .tuple(
    mostly(anyOf(['http', 'https']), anyOf(['unix', 'HTTP', 'ftp', ''])),
    anyOf([
      '127.0.0.1',
      '127.0.0.2',
      '[::1]',
      '[:]',
      'localhost',
      '',
      'a.invalid',
      'a'.repeat(300),
      '\0',
      'ä',
      '%',
      '1',
    ]),
    anyOf(['1', '2380', '0', '65535', '65536', '99999', '', 'x', '-1', '1/']),
  )
  .map(([scheme, host, port]) => `${scheme}://${host}:${port}`);

function usualText({ kind, name }: NamedField): fc.Arbitrary<string> {
  if (/urls$/i.test(name)) return url;
  if (name === 'version') return anyOf(['3.5', '3.6.0', '3.7', '1e9.0']);
  if (kind === 'string') return anyOf(['root', 'root', 'user', 'other']);
  return name === 'rangeEnd' ? anyOf(['', '', '\0', 'open0', 'open/b', 'z']) : anyOf(['open/a', 'open/b', 'kept/a']);
}

function oddValue(field: NamedField, depth: number): fc.Arbitrary<Fields[number][1]> {
  switch (field.kind) {
    case 'message':
      return oddMessage(field.message!(), depth - 1);
    case 'key':
    case 'text':
    case 'bytes':
    case 'string': {
      const usual = usualText(field).map((text) => Buffer.from(text));
      return mostly(usual, oddText, 5);
    }
    case 'bool':
      return anyOf([0n, 0n, 1n]);
    case 'enum':
      return mostly(anyOf(Object.keys(field.enums!)), fc.oneof(integer, anyOf(PROTOTYPE_NAMES)), 4);
    default:
      return integer;
  }
}

export function oddMessage(codec: AnyCodec, depth = 4): fc.Arbitrary<Fields> {
  const possible = codec.fields.filter((field) => field.kind !== 'message' || depth > 0);
  const one = (field: NamedField) => oddValue(field, depth).map((value) => [field, value] as const);
  const plain = possible
    .filter((field) => field.oneof === null)
    .map((field) => {
      // Most requests need their first fields, and are refused for too many of the later ones.
      const minLength = field.number <= 2 && !field.repeated ? 1 : 0;
      const values = fc.array(one(field), { minLength, maxLength: field.repeated ? 3 : 1 });
      return mostly(values, fc.constant([]), minLength === 1 || field.repeated ? 8 : 2);
    });
  const members = possible.filter((field) => field.oneof !== null).map((field) => fc.tuple(one(field)));
  const member = members.length === 0 ? [] : [mostly(fc.oneof(...members), fc.constant([]), 20)];
  return fc.tuple(...plain, ...member).map((lists) => lists.flat(1) as Fields);
}

/** Wraps a TxnRequest into so many others. */
export function nestedTxn(txn: AnyCodec, inner: Fields, depth: number): Fields {
  const success = txn.fields[1]!;
  const requestTxn = success.message!().fields[3]!;
  let fields = inner;
  for (let i = 0; i < depth; i++) fields = [[success, [[requestTxn, fields]]]];
  return fields;
}

export function asProtobuf(fields: Fields): Buffer {
  return Buffer.concat(
    fields.flatMap(([{ number, enums }, value]) => {
      if (typeof value === 'bigint') return [varint(number * 8), varint(value)];
      if (typeof value === 'string') return [varint(number * 8), varint(Number(enums![value]) || 0)];
      const body = Buffer.isBuffer(value) ? value : asProtobuf(value);
      return [varint(number * 8 + 2), varint(body.length), body];
    }),
  );
}

export function asJson(fields: Fields): string {
  const texts = new Map<NamedField, string[]>();
  for (const [field, value] of fields) texts.set(field, [...(texts.get(field) ?? []), jsonValue(field, value)]);
  return `{${[...texts].map(([{ proto, repeated }, list]) => `"${proto}":${repeated ? `[${list}]` : list}`)}}`;
}

function jsonValue({ kind }: NamedField, value: Fields[number][1]): string {
  if (typeof value === 'string') return `"${value}"`;
  if (Buffer.isBuffer(value)) return JSON.stringify(value.toString(kind === 'string' ? 'utf8' : 'base64'));
  if (typeof value !== 'bigint') return asJson(value);
  if (kind === 'bool') return String(value !== 0n);
  return value % 2n === 0n || kind === 'enum' ? String(value) : `"${value}"`;
}
