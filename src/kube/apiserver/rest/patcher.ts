/** Patches of all types but apply. The algorithms are in api/patch/. */

import type { ApiError } from '../../api/api-error.js';
import { badRequest, conflict, unsupportedMediaType } from '../../api/api-error.js';
import { decodePatched, invalidPatchError, strictText } from '../../api/encoding/accept.js';
import { jsonText } from '../../api/encoding/whole-json.js';
import { forbiddenField, invalidObject, required } from '../../api/field-error.js';
import { goText } from '../../api/json-value.js';
import type { JsonObject, JsonValue, KubeObject } from '../../api/object.js';
import { apiVersionOf } from '../../api/object.js';
import { untyped } from '../../api/patch/apply/server-side-apply.js';
import { applyJsonPatch, jsonPatchSteps } from '../../api/patch/json-patch.js';
import { applyMergePatch } from '../../api/patch/merge-patch.js';
import { applyStrategicPatch } from '../../api/patch/strategic-patch.js';
import { conform, TypeMismatchError } from '../../api/schema/conform.js';
import type { Schema } from '../../api/schema/schema.js';
import type { Kind } from '../kinds/kind.js';
import type { Patch, PatchType, WriteContext } from './resource.js';

const MEDIA_TYPE: Readonly<Record<PatchType, string>> = {
  json: 'application/json-patch+json',
  merge: 'application/merge-patch+json',
  strategic: 'application/strategic-merge-patch+json',
  apply: 'application/apply-patch+yaml',
};

/** Media types of the patches that a kind accepts. */
export function patchTypesOf(kind: Kind): string[] {
  const types: PatchType[] = ['json', 'merge', 'strategic', 'apply'];
  return types.filter((type) => type !== 'strategic' || kind.noStrategicPatch !== true).map((t) => MEDIA_TYPE[t]);
}

/** Checks a patch before the object is read. @throws ApiError 415, 422 */
export function checkPatch(kind: Kind, patch: Patch, context: WriteContext): void {
  if (patch.type === 'strategic' && kind.noStrategicPatch) throw unsupportedMediaType(patchTypesOf(kind));
  if (patch.type !== 'apply') {
    if (!patch.force) return;
    const error = forbiddenField('force', 'may not be specified for non-apply patch');
    throw invalidObject('meta.k8s.io', 'PatchOptions', '', [error]);
  }
  if (context.fieldManager === '') {
    const error = required('fieldManager', 'is required for apply patch');
    throw invalidObject('meta.k8s.io', 'PatchOptions', '', [error]);
  }
}

/**
 * Applies a patch to an object in the kind's version. Not for server-side apply.
 * @param current not changed
 * @throws ApiError 400, 422
 */
export function* patched(
  kind: Kind,
  current: KubeObject,
  patch: Patch,
  context: WriteContext,
): Generator<void, KubeObject, void> {
  const document =
    patch.type === 'json'
      ? yield* jsonPatchSteps(current as JsonObject, patch.body as readonly JsonValue[])
      : runPatch(kind.schema, current as JsonObject, patch);
  checkType(kind, document);
  yield;
  const { object, unknown } = decodePatched(kind, document, patch.body as JsonValue);
  const problems = [...(patch.problems ?? []), ...unknown];
  if (problems.length > 0 && context.fieldValidation === 'Strict') {
    throw invalidPatchError(patch.body as JsonValue, strictText(problems));
  }
  if (context.fieldValidation === 'Warn') for (const text of problems) context.warn(text);
  return object;
}

/** Applies a patch to any document, also one that is not stored (Scale). */
export function runPatch(schema: Schema, document: JsonObject, patch: Patch): JsonObject {
  if (patch.type === 'json') return applyJsonPatch(document, patch.body as readonly JsonValue[]);
  const body = patch.body as JsonObject;
  return patch.type === 'strategic' ? applyStrategicPatch(schema, document, body) : applyMergePatch(document, body);
}

function checkType(kind: Kind, document: JsonObject): void {
  const { apiVersion, kind: name } = document;
  const own = apiVersionOf(kind);
  if (apiVersion === own && name === kind.kind) return;
  const sent = `${goText(name ?? '')} in version ${jsonText(apiVersion ?? '')}`;
  throw badRequest(
    `${sent} cannot be handled as a ${kind.kind}: the patched object must stay a ${kind.kind} of ${own}`,
  );
}

/** Checks that the configuration of an apply matches the URL. @throws ApiError 400 */
export function checkConfig(kind: Kind, config: JsonObject, namespace: string, name: string): JsonObject {
  checkType(kind, config);
  const metadata = { ...(config.metadata as JsonObject | undefined) };
  if (metadata.name === undefined || metadata.name === '') metadata.name = name;
  if (metadata.name !== name) {
    throw badRequest(`the name of the object (${goText(metadata.name)}) does not match the name on the URL (${name})`);
  }
  if (kind.namespaced) {
    if (metadata.namespace === undefined || metadata.namespace === '') metadata.namespace = namespace;
    if (metadata.namespace !== namespace) {
      throw badRequest('the namespace of the provided object does not match the namespace sent on the request');
    }
  }
  return { ...config, metadata };
}

/**
 * Configuration of an apply in canonical form. Empty values are kept, since they are intended.
 * @throws ApiError 400 for fields that the schema does not have
 */
export function canonicalConfig(kind: Kind, config: JsonObject): JsonObject {
  const refusal = (why: string) => badRequest(`${untyped(config, apiVersionOf(kind))}: ${why}`);
  try {
    const { value, unknown } = conform(kind.schema, config, { keepEmpty: true });
    if (unknown.length === 0) return value as JsonObject;
    const fields = unknown.map((path) => `.${path}: field not declared in schema`);
    throw refusal(fields.length === 1 ? fields[0]! : `errors:\n${fields.map((f) => `  ${f}`).join('\n')}`);
  } catch (error) {
    throw error instanceof TypeMismatchError ? refusal(error.message) : error;
  }
}

/** Error of an apply that names a uid while the object does not exist. */
export function uidWithoutObjectError(kind: Kind, name: string, uid: string): ApiError {
  return conflict(
    kind,
    name,
    `uid mismatch: the provided object specified uid ${uid}, and no existing object was found`,
  );
}
