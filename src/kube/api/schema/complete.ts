/**
 * Completes objects of built-in types with the defaults of their fields, and with fields that Kubernetes always
 * prints: structs (`status`, `resources`) and some zero values. Clients read them without checking whether they exist. Times that are no pointers in Go are null.
 */
import { copyJson, isJsonObject } from '../json-value.js';
import type { JsonObject, JsonValue } from '../object.js';
import { formatQuantity, parseQuantity, quantityMillis } from '../quantity.js';
import type { Schema } from './schema.js';

interface Plan {
  readonly defaults: readonly (readonly [name: string, schema: Schema])[];
  /** Fields that are always present, with their zero values. */
  readonly zeros: readonly (readonly [name: string, zero: JsonValue])[];
  readonly structs: readonly (readonly [name: string, schema: Schema])[];
  /** Amounts of resources by name, which are rounded up to thousandths. */
  readonly amounts: readonly string[];
  /** Optional fields that may contain structs. */
  readonly others: readonly (readonly [name: string, schema: Schema])[];
}

/** Keyed by the `properties` function, which copies of a schema share. */
const plans = new WeakMap<object, Plan>();

/** @param object object of a built-in type, changed in place */
export function complete(schema: Schema, object: JsonObject): void {
  const { defaults, zeros, structs, amounts, others } = planOf(schema);
  for (const name of amounts) if (isJsonObject(object[name])) roundUp(object[name]);
  for (const [name, { default: value, presence }] of defaults) {
    if (presence === true ? object[name] == null : !object[name]) object[name] = copyJson(value as JsonValue);
  }
  for (const [name, zero] of zeros) object[name] ??= zero;
  for (const [name, field] of structs) {
    const value = (object[name] ??= {});
    if (isJsonObject(value)) complete(field, value);
  }
  for (const [name, field] of others) {
    const value = object[name];
    if (value !== undefined && value !== null) completeWithin(field, value);
  }
}

function roundUp(amounts: JsonObject): void {
  for (const name in amounts) {
    const text = String(amounts[name]);
    if (!/^-?\d+([un]|e-\d+)$/.test(text)) continue;
    const quantity = parseQuantity(text);
    amounts[name] = formatQuantity({ ...quantity, nanos: quantityMillis(quantity) * 1_000_000n });
  }
}

function completeWithin(schema: Schema, value: JsonValue): void {
  if (Array.isArray(value)) {
    if (schema.items !== undefined) for (const item of value) completeWithin(schema.items, item);
  } else if (isJsonObject(value)) {
    if (schema.properties !== undefined) complete(schema, value);
    else if (schema.additionalProperties !== undefined) {
      for (const name in value) completeWithin(schema.additionalProperties, value[name] ?? null);
    }
  }
}

function planOf(schema: Schema): Plan {
  const { properties } = schema;
  if (properties === undefined) return NOTHING;
  if (schema.ref === 'meta.v1/ObjectMeta') return METADATA;
  let plan = plans.get(properties);
  if (plan === undefined) {
    plan = makePlan(properties(), schema.ref?.startsWith('core.') === true);
    plans.set(properties, plan);
  }
  return plan;
}

const NOTHING: Plan = { defaults: [], zeros: [], structs: [], amounts: [], others: [] };
/** In templates; the server sets all else. */
const METADATA: Plan = { ...NOTHING, zeros: [['creationTimestamp', null]] };

function makePlan(fields: ReadonlyMap<string, Schema>, isCore: boolean): Plan {
  const amounts: string[] = [];
  const defaults = [...fields].filter(([, field]) => field.default !== undefined);
  const zeros: [string, JsonValue][] = [];
  const structs: [string, Schema][] = [];
  const others: [string, Schema][] = [];
  for (const [name, field] of fields) {
    const zero = field.presence === true || field.default !== undefined ? undefined : zeroOf(field);
    if (zero !== undefined) zeros.push([name, zero]);
    else if (isStruct(field) && field.presence !== true) structs.push([name, field]);
    else if (isCore && field.additionalProperties?.format === 'quantity') amounts.push(name);
    else if (holdsStructs(field)) others.push([name, field]);
  }
  return { defaults, zeros, structs, amounts, others };
}

/** Zero value of a scalar that is always printed. Quantities and times are structs in Go, so they always are. */
function zeroOf({ type, format, always }: Schema): JsonValue | undefined {
  if (format === 'quantity') return '0';
  if (format === 'date-time' || format === 'micro-time') return null;
  if (always !== true || format === 'byte' || format === 'duration') return undefined;
  switch (type) {
    case 'string':
      return '';
    case 'integer':
    case 'number':
    case 'int-or-string':
      return 0;
    case 'boolean':
      return false;
    default:
      return undefined;
  }
}

function isStruct(schema: Schema): boolean {
  return schema.type === 'object' && schema.properties !== undefined;
}

function holdsStructs(schema: Schema): boolean {
  const inner = schema.items ?? schema.additionalProperties;
  return isStruct(schema) || (inner !== undefined && holdsStructs(inner));
}

/** Whether `complete` could add anything to an object of this type, apart from its metadata. */
export function hasDefaults(schema: Schema): boolean {
  const { defaults, zeros, structs, others } = planOf(schema);
  return defaults.length + zeros.length > 0 || [...structs, ...others].some(([name]) => name !== 'metadata');
}
