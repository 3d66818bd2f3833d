/** Values that mutating policies make: `Object{spec: Object.spec{replicas: 1}}` and `JSONPatch{op: "remove", path: "/a"}`. */
import { setOwn } from '../json-value.js';
import type { JsonObject, JsonValue } from '../object.js';
import { textOf } from './functions/operators.js';
import type { CelType } from './types.js';
import { DYN, STRING, struct, typeOf } from './types.js';
import type { Value } from './values.js';
import { ComputedMap, Failure, isBytes, isList, isMap, kindOf, Span, Time, Uint } from './values.js';

export const OBJECT = typeOf('Object');
export const JSON_PATCH = struct('JSONPatch', { op: STRING, from: STRING, path: STRING, value: DYN });
/** Names that an expression needs among its variables to make such values. */
export const PATCH_NAMES = { Object: typeOf('type', OBJECT), JSONPatch: typeOf('type', JSON_PATCH) };

/** Most characters and levels of a value: a list that holds another one twice is small only in memory. */
const SIZE_MAX = 3 * 1024 * 1024;
const DEPTH_MAX = 500;

/** Whether a type is `Object` or one below it, which have any field. */
export const isObjectType = ({ kind, fields }: CelType): boolean => fields === undefined && /^Object(\.|$)/.test(kind);

export function patchType(name: string): CelType | undefined {
  // These are not kept by `typeOf`, since users choose the names.
  const type = name === JSON_PATCH.kind ? JSON_PATCH : { kind: name, params: [] };
  return type === JSON_PATCH || isObjectType(type) ? type : undefined;
}

export class PatchValue extends ComputedMap {
  readonly typeName: string;
  constructor(typeName: string) {
    super();
    this.typeName = typeName;
  }
}

/** Makes JSON of a value. The type of an object within another one must be named after its path. */
export function toJson(whole: Value): JsonValue | Failure {
  let size = 0;
  let failure: Failure | undefined;
  const fail = (why: string): null => {
    failure ??= new Failure(why);
    return null;
  };
  const convert = (value: Value, expected: string | undefined, depth: number): JsonValue => {
    size += 2 + (typeof value === 'string' || isBytes(value) ? value.length : 0);
    if (failure !== undefined || size > SIZE_MAX || depth > DEPTH_MAX) return fail('the value is too large');
    const plain = value instanceof Uint ? value.value : value;
    if (typeof plain === 'bigint') return Number.isSafeInteger(Number(plain)) ? Number(plain) : plain;
    if (typeof plain === 'number' && !Number.isFinite(plain)) return fail(`${textOf(plain)} has no JSON`);
    if (plain === null || typeof plain !== 'object') return plain;
    if (isBytes(plain)) return Buffer.from(plain).toString('base64');
    if (plain instanceof Time || plain instanceof Span) return textOf(plain);
    if (isList(plain)) return plain.map((item) => convert(item, expected, depth + 1));
    if (!isMap(plain)) return fail(`a value of type ${kindOf(plain)} has no JSON`);
    const own = plain instanceof PatchValue && plain.typeName !== JSON_PATCH.kind ? plain.typeName : undefined;
    if (own !== undefined && own !== (expected ?? own)) {
      return fail(
        `type mismatch: unexpected type name "${own}", expected "${expected}", which matches field name path from root Object type`,
      );
    }
    const [object, path]: [JsonObject, string | undefined] = [{}, expected ?? own];
    for (const key of plain.keys()) {
      if (typeof key !== 'string' || key === '__proto__') return fail(`unsupported map key: ${textOf(key)}`);
      size += key.length;
      setOwn(object, key, convert(plain.get(key)!, path && `${path}.${key}`, depth + 1));
    }
    return object;
  };
  const json = convert(whole, undefined, 0);
  return failure ?? json;
}
