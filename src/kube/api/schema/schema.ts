/**
 * Shape of a value, used by decoding, pruning, defaults, strategic merge, server-side apply and OpenAPI. Built-in kinds
 * get it from the type tables (`api/types`), custom resources from the openAPIV3Schema of their definition. Users
 * of a Schema need not know which.
 */

export type SchemaType =
  | 'object'
  | 'array'
  | 'string'
  | 'integer'
  | 'number'
  | 'boolean'
  /** Number or string, such as `targetPort`. */
  | 'int-or-string'
  /** Any JSON value. */
  | 'any';

/** Format of a string. conform() normalises quantities and times. */
export type StringFormat = 'byte' | 'date-time' | 'micro-time' | 'duration' | 'quantity' | string;

export interface Schema {
  readonly type: SchemaType;
  /** Name of a built-in struct, used in OpenAPI: `core.v1/PodSpec`. */
  readonly ref?: string;
  readonly description?: string;
  readonly format?: StringFormat;
  /** Possible values of a built-in type, for documentation only. */
  readonly enum?: readonly string[];
  /** Null is a valid value (custom resources). */
  readonly nullable?: boolean;
  /** Set if the field is absent. */
  readonly default?: unknown;

  /** Fields of a struct, created at the first call since types may contain themselves. Undefined for a map. */
  readonly properties?: () => ReadonlyMap<string, Schema>;
  /** Schema of a map's values. An object with neither this nor properties accepts anything (see preserveUnknown). */
  readonly additionalProperties?: Schema;
  readonly items?: Schema;
  readonly required?: readonly string[];

  /** Keeps fields that are not in properties (x-kubernetes-preserve-unknown-fields). */
  readonly preserveUnknown?: boolean;
  /** The value is a complete object with apiVersion, kind and metadata (x-kubernetes-embedded-resource). */
  readonly embedded?: boolean;
  /** Always printed, even if zero or empty. */
  readonly always?: boolean;
  /** Zero is a value, different from "not set". */
  readonly presence?: boolean;

  /** Merge rule of a list in server-side apply. Default atomic. */
  readonly listType?: 'atomic' | 'set' | 'map';
  /** Fields that identify an item of a `map` list. */
  readonly listMapKeys?: readonly string[];
  /** Merge rule of a map or struct in server-side apply. Default granular. */
  readonly mapType?: 'granular' | 'atomic';

  /** Strategic merge: field by which the list's items are matched. */
  readonly patchMergeKey?: string;
  /** Strategic merge: merges the list. Without a key it is a set of scalars. */
  readonly patchMerge?: boolean;
  readonly retainKeys?: boolean;
  /** Strategic merge: a patch replaces the whole struct. */
  readonly patchReplace?: boolean;

  /** Schema of a custom resource for its validation (type, enum, pattern, minimum ...). Absent for built-in types. */
  readonly source?: Readonly<Record<string, unknown>>;
}

/** Returns a field's schema, or that of a map's values. Undefined for an unknown field. */
export function fieldSchemaOf(schema: Schema, name: string): Schema | undefined {
  return schema.properties?.().get(name) ?? schema.additionalProperties;
}
