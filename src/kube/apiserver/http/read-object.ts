/** Reads the body of a request as the type that its handler needs. */

import { getOwn } from '../../../base/util/objects/own.js';
import { badRequest, unknownResource, unsupportedMediaType } from '../../api/api-error.js';
import type { DecodedBody } from '../../api/encoding/accept.js';
import { duplicateText, mediaTypeOf, readObject as readObjectBody } from '../../api/encoding/accept.js';
import { TextError } from '../../api/encoding/json-text.js';
import { forbiddenField, invalidObject, required } from '../../api/field-error.js';
import type { JsonObject, JsonValue, KubeObject } from '../../api/object.js';
import { schemaOfKind } from '../../api/types/index.js';
import { yieldIfBusy } from '../../util/turn.js';
import type { Kind } from '../kinds/kind.js';
import { patchTypesOf } from '../rest/patcher.js';
import type { Patch, PatchType, WriteContext } from '../rest/resource.js';
import { decodeApart } from './body-decoder.js';
import type { Exchange } from './exchange.js';
import { readBody } from './request-body.js';
import { isTrue } from './request-info.js';

const PATCH_TYPES: Readonly<Record<string, PatchType>> = {
  'application/json-patch+json': 'json',
  'application/merge-patch+json': 'merge',
  'application/strategic-merge-patch+json': 'strategic',
  'application/apply-patch+yaml': 'apply',
};

/** Reads the object of a POST or PUT. @throws ApiError 400, 413, 415 */
export async function readObject(exchange: Exchange, kind: Kind, context: WriteContext): Promise<KubeObject> {
  const body = await readBody(exchange.request);
  const decode = await decodeApart(body, exchange.request.headers['content-type']);
  const object = readObjectBody(body, decode, kind, context.fieldValidation, context.warn);
  await yieldIfBusy();
  return object;
}

/**
 * Reads an object of a built-in kind that is no resource (Binding, Eviction, TokenRequest).
 * @throws ApiError 400, 413, 415
 */
export async function readAs<T extends KubeObject>(
  exchange: Exchange,
  group: string,
  version: string,
  kind: string,
): Promise<T> {
  const schema = schemaOfKind(group, version, kind);
  if (schema === undefined) throw unknownResource();
  const body = await readBody(exchange.request);
  const decode = await decodeApart(body, exchange.request.headers['content-type']);
  return readObjectBody(body, decode, { group, version, kind, schema }, 'Ignore', exchange.warn) as T;
}

/** Reads any JSON object. @throws ApiError 400, 413, 415 */
export async function readDocument(exchange: Exchange): Promise<JsonObject> {
  const body = await readBody(exchange.request);
  const value = text(await decodeApart(body, exchange.request.headers['content-type'])).value;
  if (!isObject(value)) throw badRequest('the body of the request is not an object');
  return value;
}

/**
 * @returns null if the body is empty or null, since options are optional and may be in the query
 * @throws ApiError 400, 413, 415
 */
export async function readDeleteOptions(exchange: Exchange): Promise<JsonObject | null> {
  const body = await readBody(exchange.request);
  if (body.length === 0) return null;
  const value = text(await decodeApart(body, exchange.request.headers['content-type'])).value;
  if (value === null) return null;
  if (!isObject(value)) throw badRequest('the body of a deletion is not an object');
  return value;
}

/** @throws ApiError 400, 413, 415, 422 */
export async function readPatch(exchange: Exchange, kind: Kind, context?: WriteContext): Promise<Patch> {
  const { query } = exchange.info;
  const type = getOwn(PATCH_TYPES, mediaTypeOf(exchange.request.headers['content-type'] ?? 'none'));
  const served = patchTypesOf(kind);
  if (type === undefined || (type === 'strategic' && kind.noStrategicPatch === true))
    throw unsupportedMediaType(served);
  const force = isTrue(query.get('force'));
  if (type !== 'apply' && query.has('force')) {
    refuse(forbiddenField('force', 'may not be specified for non-apply patch'));
  }
  if (type === 'apply' && (query.get('fieldManager') ?? '') === '') {
    refuse(required('fieldManager', 'is required for apply patch'));
  }
  const body = await readBody(exchange.request);
  // All patches are JSON except those of an apply.
  const parsed = text(await decodeApart(body, type === 'apply' ? 'application/yaml' : 'application/json'));
  const { value, duplicates } = parsed;
  const problems = duplicates.map((path) => `${type === 'json' ? 'json patch ' : ''}${duplicateText(path)}`);
  if (type === 'json') {
    if (!Array.isArray(value) || !value.every(isObject)) {
      throw badRequest('a JSON patch is a list of operations, each an object');
    }
    return { type, body: value, force, problems };
  }
  if (!isObject(value)) throw badRequest(`a patch of type ${type} is an object`);
  if (type !== 'apply') return { type, body: value, force, problems };
  if (context !== undefined) reportDuplicates(parsed, context);
  return { type, body: value, force };
}

/** Reports fields that appear twice. Unknown fields are reported when the patch is applied. @throws ApiError 400 */
function reportDuplicates({ duplicates, yamlError }: DecodedBody, context: WriteContext): void {
  const errors = duplicates.map(duplicateText);
  if (yamlError !== undefined) errors.push(`error converting YAML to JSON: ${yamlError}`);
  if (context.fieldValidation === 'Strict' && errors.length > 0) {
    throw badRequest(`error strict decoding YAML: ${errors.join(', ')}`);
  }
  if (context.fieldValidation === 'Warn') for (const error of errors) context.warn(error);
}

function refuse(error: ReturnType<typeof required>): never {
  throw invalidObject('meta.k8s.io', 'PatchOptions', '', [error]);
}

function text<T>(parse: () => T): T {
  try {
    return parse();
  } catch (err) {
    if (err instanceof TextError) throw badRequest(err.message);
    throw err;
  }
}

function isObject(value: JsonValue): value is JsonObject {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}
