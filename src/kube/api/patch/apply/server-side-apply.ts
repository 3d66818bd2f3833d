/** Server-side apply: a manager sends all fields that it wants to own, and leaves the rest of the object to others. */
import { ApiError, badRequest } from '../../api-error.js';
import { appendPath, parseJsonText, TextError } from '../../encoding/json-text.js';
import { jsonText } from '../../encoding/whole-json.js';
import { ERRORS_MAX } from '../../field-error.js';
import { copyJson, goText, isJsonObject } from '../../json-value.js';
import type { JsonObject, KubeObject, ManagedFieldsEntry } from '../../object.js';
import type { Schema } from '../../schema/schema.js';
import type { FieldSet } from './field-set.js';
import { differenceOf, intersectionOf, isEmptySet, LEAF, pathsOf, unionOfAll } from './field-set.js';
import { appliedFields, compareFields, ownable } from './field-walk.js';
import type { Manager } from './managed-fields.js';
import {
  BEFORE_FIRST_APPLY,
  equalIgnoringTimes,
  fieldsOf,
  foldOldest,
  ignoredFields,
  isEntryOf,
  makeEntry,
  recordChange,
  sortedEntries,
  withFields,
} from './managed-fields.js';
import { mergeConfig, prune } from './merge.js';

export const LAST_APPLIED = 'kubectl.kubernetes.io/last-applied-configuration';
const ANNOTATION_BYTES_MAX = 256 * 1024;

export interface ApplyRequest {
  readonly schema: Schema;
  /** Current object with defaults, in the version of the request. Null to create one. */
  readonly live: KubeObject | null;
  /** Body, decoded strictly. apiVersion, kind and name match the URL. */
  readonly config: JsonObject;
  readonly manager: string;
  readonly force: boolean;
  readonly subresource: string;
  readonly apiVersion: string;
  /** RFC 3339, whole seconds. */
  readonly now: string;
  /** Fields of the object that this path cannot write. Default `status` for the main path, `spec` for /status. */
  readonly ignored?: readonly string[];
}

export interface ApplyResult {
  /** New object with managedFields, but without defaults for added fields. Shares nothing with `live`. */
  readonly object: KubeObject;
  readonly managedFields: ManagedFieldsEntry[];
  /** Whether anything but the times in managedFields differs. */
  readonly changed: boolean;
}

/** Metadata that only the server sets. Ignored in a configuration. */
const META_OF_SERVER = ['creationTimestamp', 'generation', 'selfLink', 'managedFields'];

/**
 * Applies a configuration.
 * @throws ApiError 409 with a cause for each conflict; 400 for managedFields in the configuration, and for list items
 * that are repeated or lack their keys
 */
export function* applyServerSide(request: ApplyRequest): Generator<void, ApplyResult, void> {
  const { config, live, schema } = request;
  const sentMeta = config.metadata as JsonObject | undefined;
  if (Array.isArray(sentMeta?.managedFields) && sentMeta.managedFields.length > 0) {
    throw new ApiError(400, 'BadRequest', 'metadata.managedFields must be nil');
  }
  const wanted = { ...config, ...(sentMeta === undefined ? {} : { metadata: withoutServerMeta(sentMeta) }) };
  const liveObject = (live ?? {}) as JsonObject;
  const ignored = request.ignored ?? ignoredFields(request.subresource);
  const entries = entriesBefore(request, liveObject, ignored);
  const fields = ownable(fieldsStated(request, wanted), ignored);
  yield;

  let merged = mergeConfig(schema, liveObject, wanted);
  yield;
  const who: Manager = {
    manager: request.manager,
    operation: 'Apply',
    apiVersion: request.apiVersion,
    subresource: request.subresource,
  };
  const mine = entries.find((entry) => isEntryOf(entry, who));
  const others = entries.filter((entry) => entry !== mine);
  if (mine !== undefined) {
    const owned = unionOfAll([fields, ...others.map(fieldsOf)]);
    merged = (prune(schema, merged, fieldsOf(mine), owned) ?? {}) as JsonObject;
  }
  yield;
  const comparison = compareFields(schema, liveObject, merged);
  yield;
  const changed = ownable(comparison.changed, ignored);
  const removed = ownable(comparison.removed, ignored);

  if (!request.force) {
    const conflicts = conflictsOf(others, changed, ownFromBefore(request));
    if (conflicts.length > 0) throw conflictError(conflicts);
  }
  const kept: ManagedFieldsEntry[] = [];
  for (const entry of others) {
    const left = withFields(entry, differenceOf(differenceOf(fieldsOf(entry), changed), removed));
    if (left !== undefined) kept.push(left);
    yield;
  }
  const same = isEmptySet(changed) && isEmptySet(removed);
  // An apply without changes keeps its old time, as in Kubernetes.
  if (!isEmptySet(fields)) kept.push(makeEntry(who, fields, same && live !== null ? mine?.time : request.now));
  let managedFields = sortedEntries(foldOldest(kept));
  const before = live?.metadata.managedFields ?? [];
  const unchanged = live !== null && same && equalIgnoringTimes(managedFields, before);
  if (unchanged) managedFields = [...before];
  yield;

  const object = copyJson(merged) as KubeObject;
  object.metadata = { ...object.metadata };
  if (managedFields.length > 0) object.metadata.managedFields = managedFields;
  else delete object.metadata.managedFields;
  if (!unchanged) keepAnnotationInStep(request, object);
  return { object, managedFields, changed: !unchanged };
}

/** @throws ApiError 400 that names the object */
function fieldsStated({ schema, apiVersion }: ApplyRequest, wanted: JsonObject): FieldSet {
  try {
    return appliedFields(schema, wanted);
  } catch (error) {
    if (error instanceof ApiError) throw badRequest(`${untyped(wanted, apiVersion)}: ${error.message}`);
    throw error;
  }
}

/** Start of error messages for a configuration that does not fit its type. */
export function untyped(config: JsonObject, apiVersion: string): string {
  const { name, namespace } = (config.metadata ?? {}) as { name?: string; namespace?: string };
  const what = `${namespace === undefined ? '' : `${goText(namespace)}/`}${goText(name)}; ${apiVersion}, Kind=${String(config.kind)}`;
  return `failed to create typed patch object (${what})`;
}

function withoutServerMeta(metadata: JsonObject): JsonObject {
  const rest = { ...metadata };
  for (const name of META_OF_SERVER) delete rest[name];
  return rest;
}

/** Stored entries, or a single one for all existing fields if the object was not tracked. */
function entriesBefore(
  request: ApplyRequest,
  live: JsonObject,
  ignored: readonly string[],
): readonly ManagedFieldsEntry[] {
  if (request.live === null) return [];
  const stored = request.live.metadata.managedFields ?? [];
  if (stored.length > 0) return stored;
  const who: Manager = {
    manager: BEFORE_FIRST_APPLY,
    operation: 'Update',
    apiVersion: request.apiVersion,
    subresource: '',
  };
  return recordChange([], who, compareFields(request.schema, {}, live), ignored, request.now);
}

interface Conflict {
  readonly entry: ManagedFieldsEntry;
  readonly fields: FieldSet;
}

function conflictsOf(others: readonly ManagedFieldsEntry[], changed: FieldSet, allowed: FieldSet): Conflict[] {
  const conflicts: Conflict[] = [];
  for (const entry of others) {
    const fields = differenceOf(intersectionOf(fieldsOf(entry), changed), allowed);
    if (!isEmptySet(fields)) conflicts.push({ entry, fields });
  }
  return conflicts;
}

/**
 * Fields of kubectl's last client-side apply, from its annotation, that are unchanged in the live object. kubectl may
 * take them over without a conflict.
 */
function ownFromBefore(request: ApplyRequest): FieldSet {
  const text = request.live?.metadata.annotations?.[LAST_APPLIED];
  if (request.manager !== 'kubectl' || text === undefined || text === '') return LEAF;
  try {
    const lastApplied = parseJsonText(text).value;
    if (!isJsonObject(lastApplied)) return LEAF;
    const { changed, removed } = compareFields(request.schema, request.live as JsonObject, lastApplied);
    return differenceOf(differenceOf(appliedFields(request.schema, lastApplied), changed), removed);
  } catch (error) {
    // An annotation may hold anything.
    if (error instanceof TextError || error instanceof ApiError) return LEAF;
    throw error;
  }
}

function conflictError(conflicts: readonly Conflict[]): ApiError {
  const named = conflicts
    .map(({ entry, fields }) => ({ name: managerText(entry), paths: pathsOf(fields).slice(0, ERRORS_MAX) }))
    .sort((a, b) => (a.name < b.name ? -1 : 1));
  const causes = named.flatMap(({ name, paths }) =>
    paths.map((field) => ({ reason: 'FieldManagerConflict', message: `conflict with ${name}`, field })),
  );
  let message: string;
  if (causes.length === 1) {
    message = `Apply failed with 1 conflict: ${causes[0]!.message}: ${causes[0]!.field}`;
  } else {
    const lines = named.flatMap(({ name, paths }) => [`conflicts with ${name}:`, ...paths.map((path) => `- ${path}`)]);
    message = `Apply failed with ${causes.length} conflicts: ${lines.join('\n')}`;
  }
  return new ApiError(409, 'Conflict', message, { causes });
}

function managerText({ manager, operation, apiVersion, subresource }: ManagedFieldsEntry): string {
  let text = JSON.stringify(appendPath('', manager ?? ''));
  if (subresource !== undefined && subresource !== '')
    text += ` with subresource ${JSON.stringify(appendPath('', subresource))}`;
  return operation === 'Update' ? `${text} using ${appendPath('', apiVersion ?? '')}` : text;
}

function fieldsSorted(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(fieldsSorted);
  if (!isJsonObject(value)) return value;
  return Object.fromEntries(
    Object.keys(value)
      .sort()
      .map((name) => [name, fieldsSorted(value[name])]),
  );
}

/** Updates the annotation of client-side apply, so that kubectl can return to it. */
function keepAnnotationInStep(request: ApplyRequest, object: KubeObject): void {
  const annotations = object.metadata.annotations;
  if (request.manager !== 'kubectl' || request.subresource !== '' || !annotations?.[LAST_APPLIED]) return;
  const applied = copyJson(request.config) as KubeObject;
  if (applied.metadata?.annotations !== undefined) delete applied.metadata.annotations[LAST_APPLIED];
  delete applied.metadata?.managedFields;
  const text = `${jsonText(fieldsSorted(applied))}\n`;
  object.metadata.annotations = {
    ...annotations,
    [LAST_APPLIED]: Buffer.byteLength(text) > ANNOTATION_BYTES_MAX ? '' : text,
  };
}
