import type { AnyCodec, Codec, Input, NamedField } from '../../base/wire/index.js';
import { KeelError } from '../errors.js';

/** Encodes a message with values from the program. @throws KeelError ERR_INVALID_ARGUMENT naming the field */
export function encode<T>(codec: Codec<T>, message: Input<T>): Buffer {
  return codec.encode(checked(codec, message));
}

/** Checks the type of each field, for callers in plain JavaScript. @throws KeelError */
export function checked<M extends object>(codec: AnyCodec, message: M): M {
  const values = message as Record<string, unknown>;
  for (const field of codec.fields) {
    const value = values[field.name];
    if (value === undefined && !(field.name in values)) continue;
    if (!field.repeated) check(field, value);
    else if (!Array.isArray(value)) throw wrongType(field.name, 'an array', value);
    else for (const item of value) check(field, item);
  }
  return message;
}

function check({ name, kind, enums, message }: NamedField, value: unknown): void {
  switch (kind) {
    case 'key':
    case 'text':
    case 'string':
      if (typeof value !== 'string') throw wrongType(name, 'text', value);
      return;
    case 'bytes':
      if (!(value instanceof Uint8Array)) throw wrongType(name, 'bytes', value);
      return;
    case 'bool':
      if (typeof value !== 'boolean') throw wrongType(name, 'true or false', value);
      return;
    case 'id':
    case 'uid':
      if (typeof value !== 'bigint') throw wrongType(name, 'a bigint, such as 5n', value);
      return;
    case 'enum':
      if (typeof value !== 'number' || value < 0) {
        throw wrongType(name, `one of ${Object.keys(enums ?? {}).join(', ')}`, value);
      }
      return;
    case 'message':
      if (typeof value !== 'object') throw wrongType(name, 'an object', value);
      if (value !== null && message !== null) checked(message(), value);
      return;
    default:
      if (!Number.isSafeInteger(value)) throw wrongType(name, 'a whole number', value);
  }
}

/** Leaves out strings, objects and functions, which may hold secrets. */
export function wrongType(name: string, wanted: string, value: unknown): KeelError {
  const kinds: Record<string, string> = { string: 'a string', object: 'an object', function: 'a function' };
  const got = value === null ? value : (kinds[typeof value] ?? value);
  return new KeelError('ERR_INVALID_ARGUMENT', `${name} must be ${wanted}, not ${String(got)}`);
}
