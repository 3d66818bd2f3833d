/**
 * Converts schemas to OpenAPI v3: structs as references, with the extensions that patches and `kubectl explain` need.
 */

import { getOwn } from '../../../base/util/objects/own.js';
import type { Schema } from '../schema/schema.js';
import { groupOf, isTopLevel } from '../types/groups.js';
import { schemaOf } from '../types/index.js';

export type OpenApiSchema = Record<string, unknown>;

const REF = '#/components/schemas/';
const QUANTITY = 'io.k8s.apimachinery.pkg.api.resource.Quantity';
const INT_OR_STRING = 'io.k8s.apimachinery.pkg.util.intstr.IntOrString';

const ANY = 'io.k8s.apiextensions-apiserver.pkg.apis.apiextensions.v1.JSON';

const LEAVES: Readonly<Record<string, OpenApiSchema>> = {
  [QUANTITY]: {
    description: 'An amount, such as 500m (of a core), 1.5Gi (of bytes) or 12e6.',
    oneOf: [{ type: 'string' }, { type: 'number' }],
  },
  [ANY]: { description: 'Any JSON value.' },
  [INT_OR_STRING]: {
    description: 'A whole number, or a text such as a percentage or the name of a port.',
    format: 'int-or-string',
    oneOf: [{ type: 'integer' }, { type: 'string' }],
  },
};

/** Returns `io.k8s.api.core.v1.Pod` for `core.v1/Pod`. */
export function componentName(ref: string): string {
  return `${groupOf(ref).openapi}.${ref.slice(ref.indexOf('/') + 1)}`;
}

/** Name for a kind without a type table: `com.example.v1.Widget`. */
export function customComponentName(group: string, version: string, kind: string): string {
  return `${group.split('.').reverse().join('.')}.${version}.${kind}`;
}

/** Components by name. Adding a schema also adds all that it references. */
export class Components {
  readonly schemas: Record<string, OpenApiSchema> = {};

  /** Returns a reference to a built-in struct. */
  struct(ref: string): OpenApiSchema {
    const name = componentName(ref);
    if (this.schemas[name] === undefined) {
      // Set the name first, since a struct may contain itself.
      this.schemas[name] = {};
      Object.assign(this.schemas[name], this.#structBody(ref));
    }
    return { $ref: REF + name };
  }

  /** Adds a component under a given name. */
  add(name: string, schema: OpenApiSchema): OpenApiSchema {
    this.schemas[name] = schema;
    return { $ref: REF + name };
  }

  /** Schema of a field, with its extensions. */
  value(schema: Schema): OpenApiSchema {
    return { ...this.#bare(schema), ...marksOf(schema) };
  }

  #structBody(ref: string): OpenApiSchema {
    const schema = schemaOf(ref);
    const { group, version } = groupOf(ref);
    const gvk = { group: group === 'meta.k8s.io' ? '' : group, version, kind: ref.slice(ref.indexOf('/') + 1) };
    return {
      ...(schema.description === undefined ? {} : { description: schema.description }),
      type: 'object',
      ...this.fields(schema),
      ...(schema.mapType === 'atomic' ? { 'x-kubernetes-map-type': 'atomic' } : {}),
      ...(isTopLevel(ref) ? { 'x-kubernetes-group-version-kind': [gvk] } : {}),
    };
  }

  /** Returns `properties` and `required` of a struct. */
  fields(schema: Schema): OpenApiSchema {
    const properties: Record<string, OpenApiSchema> = {};
    for (const [name, field] of schema.properties?.() ?? []) properties[name] = this.value(field);
    const isEmpty = Object.keys(properties).length === 0;
    return { ...(!isEmpty && { properties }), ...(schema.required === undefined ? {} : { required: schema.required }) };
  }

  #bare(schema: Schema): OpenApiSchema {
    if (schema.ref !== undefined && schema.type === 'object') {
      const one = { allOf: [this.struct(schema.ref)] };
      return schema.presence === true ? one : { ...one, default: {} };
    }
    switch (schema.type) {
      case 'object':
        return this.#map(schema);
      case 'array':
        return { type: 'array', items: schema.items === undefined ? this.#leaf(ANY) : this.#element(schema.items) };
      case 'int-or-string':
        return schema.source === undefined ? this.#leaf(INT_OR_STRING) : { 'x-kubernetes-int-or-string': true };
      case 'any':
        // Never empty, since kubectl explain would report a missing schema.
        return schema.properties === undefined ? this.#leaf(ANY) : { type: 'object' };
      default:
        return schema.format === 'quantity' ? this.#leaf(QUANTITY) : scalar(schema);
    }
  }

  #map(schema: Schema): OpenApiSchema {
    if (schema.properties !== undefined) return { type: 'object', ...this.fields(schema) };
    const { additionalProperties } = schema;
    return additionalProperties === undefined
      ? { type: 'object' }
      : { type: 'object', additionalProperties: this.#element(additionalProperties) };
  }

  /** Schema of a list's or map's items: without a description, with their default. */
  #element(schema: Schema): OpenApiSchema {
    const { description: _, ...bare } = schema;
    const element = this.value(bare);
    return schema.type === 'string' && schema.format === undefined ? { ...element, default: '' } : element;
  }

  #leaf(name: string): OpenApiSchema {
    this.schemas[name] ??= LEAVES[name] as OpenApiSchema;
    return { allOf: [{ $ref: REF + name }] };
  }
}

const FORMATS: Readonly<Record<string, string>> = { 'micro-time': 'date-time', uint32: 'int64', uint64: 'int64' };

function scalar(schema: Schema): OpenApiSchema {
  const { type, format } = schema;
  if (schema.enum !== undefined) return { type, enum: schema.enum };
  if (format === undefined || format === 'duration') return { type };
  return { type, format: getOwn(FORMATS, format) ?? format };
}

function marksOf(schema: Schema): OpenApiSchema {
  const merges = schema.patchMergeKey !== undefined || schema.patchMerge === true;
  const strategy = [merges && 'merge', schema.retainKeys && 'retainKeys', schema.patchReplace && 'replace']
    .filter(Boolean)
    .join(',');
  const keys = schema.listMapKeys;
  const listType = schema.listType ?? (schema.type === 'array' ? 'atomic' : undefined);
  return {
    ...(schema.description === undefined ? {} : { description: schema.description }),
    ...(listType === undefined ? {} : { 'x-kubernetes-list-type': listType }),
    ...(keys === undefined ? {} : { 'x-kubernetes-list-map-keys': keys }),
    ...(schema.mapType === 'atomic' && schema.ref === undefined ? { 'x-kubernetes-map-type': 'atomic' } : {}),
    ...(schema.mapType === 'granular' && schema.ref !== undefined ? { 'x-kubernetes-map-type': 'granular' } : {}),
    ...(schema.patchMergeKey === undefined ? {} : { 'x-kubernetes-patch-merge-key': schema.patchMergeKey }),
    ...(strategy === '' ? {} : { 'x-kubernetes-patch-strategy': strategy }),
    ...(schema.preserveUnknown === true && schema.source !== undefined
      ? { 'x-kubernetes-preserve-unknown-fields': true }
      : {}),
  };
}
