/** Schemas of the built-in types, created from the tables on first use. */
import { assert } from '../../../base/util/assert.js';
import type { Schema } from '../schema/schema.js';
import { defaultOf } from './defaults.js';
import { describe } from './describe.js';
import { enumOf } from './enums.js';
import { findMessage, isTopLevel, refOf } from './groups.js';
import type { Field, FieldType, Message, ScalarType } from './line.js';
import { specialSchema } from './special.js';

export { findMessage, groupOf, isTopLevel, refOf } from './groups.js';

const SCALARS: Readonly<Record<ScalarType, Schema>> = {
  s: { type: 'string' },
  b: { type: 'boolean' },
  i: { type: 'integer', format: 'int32' },
  l: { type: 'integer', format: 'int64' },
  u: { type: 'integer', format: 'uint32' },
  U: { type: 'integer', format: 'uint64' },
  d: { type: 'number', format: 'double' },
  y: { type: 'string', format: 'byte' },
};

/** Lists and maps that are kept when empty, since Kubernetes refuses an empty one where it accepts none. */
const EMPTY_IS_A_VALUE = new Set([
  'apiextensions.v1/JSONSchemaProps.dependencies',
  'autoscaling.v2/HPAScalingRules.policies',
  'core.v1/EphemeralContainerCommon.ports',
  'core.v1/EphemeralContainerCommon.resizePolicy',
  'core.v1/PodSpec.overhead',
]);
/** Resources in which the same holds for `claims`. */
const WITHOUT_CLAIMS = new Set(['core.v1/EphemeralContainerCommon.resources', 'core.v1/PodSpec.resources']);

const schemas = new Map<string, Schema>();

/**
 * Returns the schema of a message: `core.v1/Pod`, `apps.v1/DeploymentSpec`, `meta.v1/ObjectMeta`, `core.v1/PodList`.
 * Always the same object. The message must exist.
 */
export function schemaOf(ref: string): Schema {
  const known = schemas.get(ref);
  if (known !== undefined) return known;
  const schema = specialSchema(ref) ?? orBool(ref) ?? structSchema(ref);
  schemas.set(ref, schema);
  return schema;
}

/** Returns the schema of a kind, or undefined if it is not built in. */
export function schemaOfKind(group: string, version: string, kind: string): Schema | undefined {
  const ref = refOf(group, version, kind);
  return ref === undefined ? undefined : schemaOf(ref);
}

/** JSONSchemaPropsOrBool and JSONSchemaPropsOrArray: a schema, or another value, which is accepted as it is. */
function orBool(ref: string): Schema | undefined {
  if (ref !== 'runtime/JSONSchemaPropsOrBool' && ref !== 'runtime/JSONSchemaPropsOrArray') return undefined;
  return { ...structSchema('apiextensions.v1/JSONSchemaProps'), type: 'any' };
}

function structSchema(ref: string): Schema {
  const message = findMessage(ref);
  assert(message !== undefined, () => `no type ${ref}`);
  let schemasByName: Map<string, Schema> | undefined;
  const required = requiredOf(message);
  const description = describe(ref);
  return {
    type: 'object',
    ref,
    ...(description === undefined ? {} : { description }),
    properties: () => (schemasByName ??= propertiesOf(message)),
    ...(required.length === 0 ? {} : { required }),
    ...(message.atomic ? { mapType: 'atomic' as const } : {}),
  };
}

function requiredOf(message: Message): string[] {
  return message.fields.flatMap((field) => {
    if (field.inline && field.type.of === 'message') return schemaOf(field.type.ref).required ?? [];
    return field.always && !field.optional ? [field.name] : [];
  });
}

function propertiesOf(message: Message): Map<string, Schema> {
  const schemasByName = new Map<string, Schema>();
  if (isTopLevel(message.ref)) {
    for (const name of ['apiVersion', 'kind']) {
      const description = describe(message.ref, name);
      schemasByName.set(name, { type: 'string', ...(description === undefined ? {} : { description }) });
    }
  }
  for (const field of message.fields) {
    if (field.inline && field.type.of === 'message') {
      for (const [name, property] of schemaOf(field.type.ref).properties?.() ?? []) schemasByName.set(name, property);
    } else {
      schemasByName.set(field.name, fieldSchema(message, field));
    }
  }
  return schemasByName;
}

function fieldSchema(message: Message, field: Field): Schema {
  const words = enumOf(message.ref, field.name);
  const type = typeSchema(field.type);
  const one = words === undefined ? type : { ...type, enum: words };
  const { description: _, ...bare } = one;
  const base: Schema = field.repeated ? { type: 'array', items: one } : bare;
  const description = describe(message.ref, field.name);
  const byDefault = defaultOf(message.ref, field.name, base);
  return {
    ...base,
    ...(byDefault === undefined ? {} : { default: byDefault }),
    ...(description === undefined ? {} : { description }),
    ...(field.always ? { always: true } : {}),
    ...(field.presence || EMPTY_IS_A_VALUE.has(`${message.ref}.${field.name}`) ? { presence: true } : {}),
    ...(field.mergeKey === undefined ? {} : { patchMergeKey: field.mergeKey }),
    ...(field.mergeSet ? { patchMerge: true } : {}),
    ...(field.retainKeys ? { retainKeys: true } : {}),
    ...(field.replace ? { patchReplace: true } : {}),
    ...(WITHOUT_CLAIMS.has(`${message.ref}.${field.name}`) ? { properties: keepingEmpty(base, 'claims') } : {}),
    ...applyMarks(field),
  };
}

function keepingEmpty(struct: Schema, name: string): () => ReadonlyMap<string, Schema> {
  const fields = new Map(struct.properties!());
  fields.set(name, { ...fields.get(name)!, presence: true });
  return () => fields;
}

function applyMarks(field: Field): Partial<Schema> {
  if (field.mapKeys !== undefined) return { listType: 'map', listMapKeys: field.mapKeys };
  if (field.set) return { listType: 'set' };
  if (field.granular) return { mapType: 'granular' };
  if (!field.atomic) return {};
  return field.repeated ? { listType: 'atomic' } : { mapType: 'atomic' };
}

function typeSchema(type: FieldType): Schema {
  if (type.of === 'scalar') return SCALARS[type.scalar];
  if (type.of === 'map') return { type: 'object', additionalProperties: typeSchema(type.value) };
  return schemaOf(type.ref);
}
