import type { AnyCodec } from '../../../../base/wire/index.js';
import type { JsonField } from './fields.js';
import { tableOf } from './fields.js';

type Loose = Record<string, unknown>;

/**
 * Writes a message like protojson with the names of the .proto file: zero values are left out, 64-bit integers are
 * strings, bytes are base64, enums are names. Without any spaces.
 */
export function toJson(codec: AnyCodec, message: unknown): string {
  const from = message as Loose;
  let out = '';
  for (const f of tableOf(codec).fields) {
    const value = written(f, from);
    if (value !== undefined) out += `${out === '' ? '' : ','}"${f.proto}":${value}`;
  }
  return `{${out}}`;
}

/** Returns the JSON of a field, or undefined if the field is left out. */
function written(f: JsonField, from: Loose): string | undefined {
  if (f.oneof !== null) {
    // A field of a oneof is written whenever it is set, even if zero.
    return from[f.oneof.tag] === f.number ? one(f, from[f.oneof.value ?? f.name]) : undefined;
  }
  const value = from[f.name];
  if (f.repeated) {
    const items = value as unknown[];
    return items.length === 0 ? undefined : `[${items.map((item) => one(f, item)).join(',')}]`;
  }
  return isZero(value) ? undefined : one(f, value);
}

function isZero(value: unknown): boolean {
  return (
    value === 0 || value === '' || value === false || value === null || value === 0n || (value as Buffer).length === 0
  );
}

function one(f: JsonField, value: unknown): string {
  switch (f.kind) {
    case 'key':
      return `"${Buffer.from(value as string, 'latin1').toString('base64')}"`;
    case 'text':
      return `"${Buffer.from(value as string).toString('base64')}"`;
    case 'bytes':
      return `"${(value as Buffer).toString('base64')}"`;
    case 'string':
      return JSON.stringify(value);
    case 'bool':
    case 'uint32':
      return String(value);
    case 'enum': {
      const name = f.names?.get(value as number);
      return name === undefined ? String(value) : `"${name}"`;
    }
    case 'message':
      return toJson((f.message as () => AnyCodec)(), value);
    default:
      return `"${value}"`;
  }
}
