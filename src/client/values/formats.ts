import { isUtf8 } from 'node:buffer';
import { KeelError } from '../errors.js';
import type { Bytes } from '../messages/bytes.js';
import { quoted, toBuffer } from '../messages/bytes.js';
import { hasOwnSpelling, LITERALS, Rewrite } from './json-rewrite.js';
import { strandsUnknownField, unknownFields } from './unknown-fields.js';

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
  /** Whether `value`, fresh from `decode`, has all of `stored`. That spares `keepHidden`, which costs far more. */
  showsAll?(stored: Buffer, value: Out): boolean;
  /** Returns `written` with the parts of `stored` that `decode` does not show, for a value that was read and is written back. */
  keepHidden?(key: Bytes, stored: Buffer, written: Buffer): Promise<Buffer>;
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
  const decode = async (key: Bytes, bytes: Buffer): Promise<Out> => {
    const value = parse(key, textOf(key, bytes));
    if (standard === undefined) return value as Out;
    const result = await standard.validate(value);
    if (result.issues === undefined) return result.value;
    throw invalid(key, `does not fit its schema: ${result.issues.map(describe).join('; ')}`, result.issues);
  };
  return {
    decode,
    showsAll(stored, value) {
      const text = withoutMark(`${stored}`);
      return !hasOwnSpelling(text) && (standard === undefined || includes(value, JSON.parse(text)));
    },
    async keepHidden(key, stored, written) {
      const old = withoutMark(`${stored}`);
      // The program may replace a value that it could not read. Nothing of that value is kept.
      const seen = await decode(key, stored).then(jsonOf, () => null);
      if (seen === null || seen === old) return written;
      const rewrite = new Rewrite(old, seen, `${written}`);
      const read = (text: string) => decode(key, Buffer.from(text));
      if (await strandsUnknownField(rewrite, old, read)) {
        throw invalid(key, `${LOSES_FIELDS}, in an array that has changed: ${PASS_THEM}`);
      }
      const kept = await unknownFields(rewrite, old, read);
      if (kept === null) throw invalid(key, `${LOSES_FIELDS}, since they do not fit the new value: ${PASS_THEM}`);
      return Buffer.from(rewrite.writtenWith(kept));
    },
    encode(key, value) {
      try {
        const text = JSON.stringify(value) ?? refuse(`a value of type ${typeof value}`);
        refuseLossyJson('', value);
        return Buffer.from(text);
      } catch (err) {
        throw invalid(key, `cannot be written as JSON: ${(err as Error).message}`, err);
      }
    },
  };
}

const LOSES_FIELDS = 'would lose fields that the schema does not know';
const PASS_THEM = 'let the schema pass unknown fields, as looseObject does, or replace the whole value with put';

/** Whether a schema's result has each part of the parsed JSON in its place. It may have further fields, such as defaults. */
function includes(result: unknown, parsed: unknown): boolean {
  if (typeof parsed !== 'object' || parsed === null) return result === parsed;
  if (typeof result !== 'object' || result === null || Array.isArray(result) !== Array.isArray(parsed)) return false;
  if (Array.isArray(parsed)) {
    const list = result as unknown[];
    return list.length === parsed.length && parsed.every((element, i) => includes(list[i], element));
  }
  for (const name in parsed) {
    if (!Object.hasOwn(result, name) || !includes((result as Fields)[name], (parsed as Fields)[name])) return false;
  }
  return true;
}

type Fields = Record<string, unknown>;

/** Returns as much of a schema's result as JSON can show. What it cannot show counts as hidden from the program. */
function jsonOf(value: unknown): string {
  try {
    return JSON.stringify(value, (_, part) => (typeof part === 'bigint' ? `${part}` : part)) ?? 'null';
  } catch {
    return 'null';
  }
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

function withoutMark(text: string): string {
  return text.replace(/^\uFEFF/, '');
}

function parse(key: Bytes, text: string): unknown {
  let value: unknown;
  try {
    value = JSON.parse(withoutMark(text));
  } catch (err) {
    // The parser's message quotes the value, which may be a secret.
    throw invalid(key, 'is not JSON', err);
  }
  for (const [literal] of /(?:^|[\s:,[])-?\d{16}/.test(text) ? text.matchAll(LITERALS) : []) {
    if (/^-?\d{16,}$/.test(literal) && isRounded(literal)) {
      throw invalid(key, `has the integer ${literal}, which a JavaScript number would round: read it as text`);
    }
  }
  return value;
}

/** Whether the number prints as another integer. From 22 digits on it prints with an exponent, as 1.5e+21. */
function isRounded(integer: string): boolean {
  const [digits = '', exponent] = Number(integer).toExponential().replace('.', '').split('e+');
  return exponent === undefined || digits.padEnd(Number(exponent) + (integer[0] === '-' ? 2 : 1), '0') !== integer;
}

/** Refuses what JSON.stringify has silently turned into `null` or `{}`. A replacer could do that too, at several times the cost. */
function refuseLossyJson(name: string | number, given: unknown): void {
  const value: unknown =
    typeof (given as Date | null)?.toJSON === 'function' ? (given as Date).toJSON(`${name}`) : given;
  if (typeof value === 'number' && !Number.isFinite(value)) refuse(String(value));
  if (typeof value !== 'object' || value === null) return;
  if (Array.isArray(value)) {
    for (let i = 0; i < value.length; i++) if (mayBeLossy(value[i])) refuseLossyJson(i, value[i]);
    return;
  }
  const isLossy =
    value.constructor !== Object && (value instanceof Map || value instanceof Set || value instanceof Promise);
  if (isLossy) refuse(`a ${value.constructor.name}`);
  for (const field in value) {
    const part = (value as Fields)[field];
    if (mayBeLossy(part) && Object.hasOwn(value, field)) refuseLossyJson(field, part);
  }
}

function mayBeLossy(value: unknown): boolean {
  return typeof value === 'object' || (typeof value === 'number' && !Number.isFinite(value));
}

function refuse(what: string): never {
  throw new TypeError(`JSON has no form for ${what}`);
}

function describe({ message, path = [] }: Issue): string {
  const where = path.map((part) => String(typeof part === 'object' ? part.key : part)).join('.');
  return where === '' ? message : `${where}: ${message}`;
}

function invalid(key: Bytes, problem: string, cause?: unknown): KeelError {
  return new KeelError('ERR_INVALID_VALUE', `the value of ${quoted(key)} ${problem}`, {
    cause,
    key: `${toBuffer(key)}`,
  });
}
