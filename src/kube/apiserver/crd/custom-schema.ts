/** Converts a definition's openAPIV3Schema to the Schema that all other code uses. Source: structural schemas. */
import type { JSONSchemaProps } from '../../api/api-types.js';
import { isJsonObject } from '../../api/json-value.js';
import type { JsonObject } from '../../api/object.js';
import { UNDESCRIBED } from '../../api/schema/conform.js';
import type { Schema, SchemaType } from '../../api/schema/schema.js';
import { schemaOf } from '../../api/types/index.js';

const STRING: Schema = { type: 'string' };
const ANYTHING: Schema = { type: 'any', preserveUnknown: true };
const NO_FIELDS: ReadonlyMap<string, Schema> = new Map();
const TYPES: ReadonlySet<string> = new Set(['object', 'array', 'string', 'integer', 'number', 'boolean']);

/** Fields that every object has, even if its schema does not name them. */
function objectFields(): [string, Schema][] {
  return [
    ['apiVersion', STRING],
    ['kind', STRING],
    ['metadata', schemaOf('meta.v1/ObjectMeta')],
  ];
}

/**
 * Schema of a whole custom resource.
 * @param source structural; absent only in definitions stored before it was required
 */
export function customSchema(source: JSONSchemaProps | undefined): Schema {
  const root = source === undefined ? { ...ANYTHING, type: 'object' as const } : schemaFrom(source);
  let fields: ReadonlyMap<string, Schema> | undefined;
  return {
    ...root,
    type: 'object',
    properties: () => (fields ??= new Map([...(root.properties?.() ?? []), ...objectFields()])),
  };
}

/**
 * Schema of a value as the definition has it.
 * @param preserves the value is an item of a list that preserves unknown fields
 */
export function schemaFrom(source: JSONSchemaProps, preserves = false): Schema {
  const preserveUnknown = preserves || source['x-kubernetes-preserve-unknown-fields'] === true;
  const type = typeOf(source);
  const listType = source['x-kubernetes-list-type'];
  const listKeys = source['x-kubernetes-list-map-keys'];
  return {
    type,
    source: source as JsonObject,
    ...(source.description && { description: source.description }),
    ...(source.format && { format: source.format }),
    ...(source.nullable && { nullable: true }),
    ...(source.default !== undefined && source.default !== null && { default: source.default }),
    ...(source.required && { required: source.required }),
    ...(preserveUnknown && { preserveUnknown }),
    ...(source['x-kubernetes-embedded-resource'] && { embedded: true }),
    ...fieldsFrom(source, type),
    ...(isJsonObject(source.items) && { items: schemaFrom(source.items, preserveUnknown) }),
    ...(listType && { listType: listType as 'atomic' | 'map' | 'set' }),
    ...(listKeys && { listMapKeys: listKeys }),
    ...(source['x-kubernetes-map-type'] === 'atomic' && { mapType: 'atomic' }),
    // Zero values are significant in custom resources: no field is left out because it is empty.
    presence: true,
  };
}

function typeOf(source: JSONSchemaProps): SchemaType {
  if (source['x-kubernetes-int-or-string']) return 'int-or-string';
  if (source.type && TYPES.has(source.type)) return source.type as SchemaType;
  // Structural schemas omit the type only for embedded resources, which are objects, and where any value is allowed.
  return source['x-kubernetes-embedded-resource'] || source.properties ? 'object' : 'any';
}

/** An object schema that names no fields allows none: all of its content is unknown. */
function fieldsFrom(source: JSONSchemaProps, type: SchemaType): Partial<Schema> {
  const { properties, additionalProperties } = source;
  const embedded = source['x-kubernetes-embedded-resource'] === true;
  const others = typeof additionalProperties === 'boolean' && { additionalProperties: UNDESCRIBED };
  if (properties || embedded) {
    let fields: ReadonlyMap<string, Schema> | undefined;
    const make = (): [string, Schema][] => [
      ...Object.entries(properties ?? {}).map(([name, field]): [string, Schema] => [name, schemaFrom(field)]),
      ...(embedded ? objectFields() : []),
    ];
    return { properties: () => (fields ??= new Map(make())), ...others };
  }
  if (others) return others;
  if (isJsonObject(additionalProperties)) return { additionalProperties: schemaFrom(additionalProperties) };
  return type === 'object' ? { properties: () => NO_FIELDS } : {};
}
