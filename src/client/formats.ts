import { isUtf8 } from 'node:buffer';
import type { Bytes } from './bytes.js';
import { toBuffer } from './bytes.js';
import { KeelError } from './errors.js';

/** A validator of Zod, Valibot, ArkType or any other library that follows standardschema.dev, version 1. */
export interface StandardSchema<In = unknown, Out = In> {
  readonly '~standard': {
    readonly types?: { readonly input: In; readonly output: Out } | undefined;
    readonly validate: (value: unknown) => Validated<Out> | Promise<Validated<Out>>;
  };
}

type Validated<Out> = { readonly value: Out; readonly issues?: undefined } | { readonly issues: readonly Issue[] };

interface Issue {
  readonly message: string;
  readonly path?: readonly (PropertyKey | { readonly key: PropertyKey })[] | undefined;
}

/** The way between stored bytes and values. Both directions throw ERR_INVALID_VALUE, which names the key. */
export interface Format<Out, In = Out> {
  decode(key: Bytes, bytes: Buffer): Out | Promise<Out>;
  encode(key: Bytes, value: In): Buffer;
}

export const BYTES: Format<Buffer, Bytes> = { decode: (_, bytes) => bytes, encode: (_, value) => toBuffer(value) };

export const TEXT: Format<string> = {
  decode: textOf,
  encode(key, value) {
    if (typeof value !== 'string') throw invalid(key, `is of type ${typeof value}, not text`);
    return Buffer.from(value);
  },
};

export function json<Out, In>(schema: StandardSchema<In, Out> | undefined): Format<Out, In> {
  const standard = schema?.['~standard'];
  if (schema !== undefined && typeof standard?.validate !== 'function') {
    throw new KeelError(
      'ERR_INVALID_ARGUMENT',
      'json() takes a Standard Schema validator, such as one of Zod or Valibot',
    );
  }
  return {
    async decode(key, bytes) {
      const value = parse(key, textOf(key, bytes));
      if (standard === undefined) return value as Out;
      const result = await standard.validate(value);
      if (result.issues === undefined) return result.value;
      throw invalid(key, `does not fit its schema: ${result.issues.map(describe).join('; ')}`, result.issues);
    },
    encode(key, value) {
      try {
        return Buffer.from(JSON.stringify(value, refuseLossyJson) ?? refuse(`a value of type ${typeof value}`));
      } catch (err) {
        throw invalid(key, `cannot be written as JSON: ${(err as Error).message}`, err);
      }
    },
  };
}

/** Encodes a value, and decodes it as its readers will: a value that they would refuse is not written. */
export async function roundTrip<Out, In>(format: Format<Out, In>, key: Bytes, value: In): Promise<[Buffer, Out]> {
  const bytes = format.encode(key, value);
  return [bytes, await format.decode(key, bytes)];
}

function textOf(key: Bytes, bytes: Buffer): string {
  if (!isUtf8(bytes)) throw invalid(key, 'is not UTF-8 text');
  return bytes.toString();
}

/** Strings, to be skipped, and numbers. */
const LITERALS = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g;

function parse(key: Bytes, text: string): unknown {
  let value: unknown;
  try {
    value = JSON.parse(text.replace(/^\uFEFF/, ''));
  } catch (err) {
    // The parser's message quotes the value, which may be a secret.
    throw invalid(key, 'is not JSON', err);
  }
  // An update would write the rounded number back.
  for (const [literal] of /\d{16}/.test(text) ? text.matchAll(LITERALS) : []) {
    if (/^-?\d{16,21}$/.test(literal) && String(Number(literal)) !== literal) {
      throw invalid(key, `has the integer ${literal}, which a JavaScript number would round: read it as text`);
    }
  }
  return value;
}

/** Refuses what JSON.stringify would silently turn into `null` or `{}`. */
function refuseLossyJson(_name: string, value: unknown): unknown {
  if (typeof value === 'number' && !Number.isFinite(value)) refuse(String(value));
  if (value instanceof Map || value instanceof Set || value instanceof Promise) refuse(`a ${value.constructor.name}`);
  return value;
}

function refuse(what: string): never {
  throw new TypeError(`JSON has no form for ${what}`);
}

function describe({ message, path = [] }: Issue): string {
  const where = path.map((part) => String(typeof part === 'object' ? part.key : part)).join('.');
  return where === '' ? message : `${where}: ${message}`;
}

function invalid(key: Bytes, problem: string, cause?: unknown): KeelError {
  return new KeelError('ERR_INVALID_VALUE', `the value of ${JSON.stringify(`${toBuffer(key)}`)} ${problem}`, { cause });
}
