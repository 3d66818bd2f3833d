/** The schemas within a schema under validation. */
import type { JSONSchemaProps } from '../../api/api-types.js';
import { isJsonObject } from '../../api/json-value.js';
import type { Field } from '../kinds/field.js';

export type SchemaField = Field<JSONSchemaProps>;

/** Schema under a keyword that may also hold a boolean or a list. */
export function single(schema: SchemaField, name: 'items' | 'additionalProperties' | 'not'): SchemaField | undefined {
  const inner = schema.value[name];
  return isJsonObject(inner) ? schema.at(name).with(inner as JSONSchemaProps) : undefined;
}

export function propertiesOf(schema: SchemaField): [name: string, schema: SchemaField][] {
  return schema.at('properties').entries();
}

/** Schemas in allOf, anyOf, oneOf and not, which restrict a value but give it no structure. */
export function restrictionsOf(schema: SchemaField): SchemaField[] {
  const lists = (['allOf', 'anyOf', 'oneOf'] as const).flatMap((name) => schema.at(name).items());
  return [...lists, single(schema, 'not') ?? []].flat();
}

/** Visits a schema and all below it, unless `visit` returns false. */
export function eachSchema(
  schema: SchemaField,
  visit: (schema: SchemaField, depth: number) => unknown,
  depth = 0,
): void {
  if (visit(schema, depth) === false) return;
  for (const inner of subschemas(schema)) eachSchema(inner, visit, depth + 1);
}

export function subschemas(schema: SchemaField): SchemaField[] {
  const others = [single(schema, 'additionalProperties') ?? [], single(schema, 'items') ?? []].flat();
  return [...propertiesOf(schema).map(([, property]) => property), ...others, ...restrictionsOf(schema)];
}
