/** The contract as proto/ has it, read by protobuf.js: a mistake in src/base/wire must not hide behind the same mistake in its test. */
import { readdirSync } from 'node:fs';
import { basename, join } from 'node:path';
import protobuf from 'protobufjs';
import { REPO_ROOT } from '../programs/binaries.js';

export const PROTO_FOLDER = join(REPO_ROOT, 'proto');

/** Files whose messages have codecs. Those of reflection are read by proto-loader alone. */
export const PROTO_FILES = readdirSync(PROTO_FOLDER).filter(
  (name) => name.endsWith('.proto') && name !== 'reflection.proto',
);

export const root = new protobuf.Root();
root.resolvePath = (_origin, target) => join(PROTO_FOLDER, basename(target));
root.loadSync(PROTO_FILES, { keepCase: true }).resolveAll();

/** A message by the names of the .proto files, with only the fields that are on the wire. Bytes are latin1 strings. */
export type Json = { [name: string]: unknown };

/** A decoded message: its fields by their wire names. */
export type Decoded = any;

export interface Method {
  readonly path: string;
  readonly request: protobuf.Type;
  readonly response: protobuf.Type;
  readonly clientStreaming: boolean;
  readonly serverStreaming: boolean;
}

/** @param name `KV/Range` */
export function methodOf(name: string): Method {
  const [serviceName, rpc] = name.split('/') as [string, string];
  const service = root.lookupService(serviceName);
  const method = service.methods[rpc];
  if (method === undefined) throw new Error(`the contract has no ${name}`);
  return {
    path: `/${service.fullName.slice(1)}/${rpc}`,
    request: method.resolvedRequestType as protobuf.Type,
    response: method.resolvedResponseType as protobuf.Type,
    clientStreaming: method.requestStream === true,
    serverStreaming: method.responseStream === true,
  };
}

/** Returns the names of a service's methods, such as `KV/Range`. */
export function methodsOf(service: string): string[] {
  return Object.keys(root.lookupService(`etcdserverpb.${service}`).methods).map((rpc) => `${service}/${rpc}`);
}

/** A message's type, or its name in the package etcdserverpb. */
type MessageType = protobuf.Type | string;

function typeOf(type: MessageType): protobuf.Type {
  return typeof type === 'string' ? root.lookupType(`etcdserverpb.${type}`) : type;
}

/**
 * A field that is there is sent, even if it is empty or zero. An enum is a name or any number. Bytes are Buffers or latin1
 * strings, and 64-bit integers are numbers or decimal strings.
 */
export function encode(type: MessageType, value: object): Buffer {
  const message = typeOf(type);
  return Buffer.from(message.encode(message.create(prepared(message, value))).finish());
}

/** @returns a plain object with every field set, 64-bit integers as decimal strings, bytes as Buffers */
export function decode(type: MessageType, bytes: Uint8Array): Decoded {
  const message = typeOf(type);
  return message.toObject(message.decode(bytes), { longs: String, bytes: Buffer, defaults: true, arrays: true });
}

/** The form in which scripts write a message: integers are numbers, and enums are names. */
export const READABLE: protobuf.IConversionOptions = { longs: Number, enums: String };

/** Returns the fields that are there, in the order of their numbers. 64-bit integers default to strings, since lease ids pass 2^53. */
export function decodeJson(
  type: protobuf.Type,
  bytes: Buffer,
  form: protobuf.IConversionOptions = { longs: String },
): Json {
  return plain(type.toObject(type.decode(bytes), form)) as Json;
}

/** Bytes and 64-bit integers as protobuf.js takes them. `create` instead of `fromObject` keeps enums as they are. */
function prepared(type: protobuf.Type, value: object): Json {
  const out: Json = {};
  for (const [name, given] of Object.entries(value)) {
    const field = type.fields[name];
    if (field === undefined) throw new Error(`${type.name}.${name}?`);
    if (given === undefined || given === null) continue;
    out[name] = field.repeated ? (given as unknown[]).map((one) => scalar(field, one)) : scalar(field, given);
  }
  return out;
}

function scalar(field: protobuf.Field, value: unknown): unknown {
  const { resolvedType, type } = field.resolve();
  if (resolvedType instanceof protobuf.Type) return prepared(resolvedType, value as Json);
  if (resolvedType instanceof protobuf.Enum && typeof value === 'string') {
    if (!(value in resolvedType.values)) throw new Error(`${resolvedType.name} has no value ${value}`);
    return resolvedType.values[value];
  }
  if (type === 'bytes') return typeof value === 'string' ? Buffer.from(value, 'latin1') : value;
  if (/64$/.test(type) && typeof value !== 'number') return long(BigInt(value as string));
  return value;
}

/** Converts a 64-bit value to the form that protobuf.js accepts without the `long` library. */
function long(value: bigint): { low: number; high: number; unsigned: boolean } {
  return { low: Number(BigInt.asIntN(32, value)), high: Number(BigInt.asIntN(32, value >> 32n)), unsigned: false };
}

function plain(value: unknown): unknown {
  if (value instanceof Uint8Array) return Buffer.from(value).toString('latin1');
  if (Array.isArray(value)) return value.map(plain);
  if (typeof value !== 'object' || value === null) return value;
  return Object.fromEntries(Object.entries(value).map(([name, field]) => [name, plain(field)]));
}
