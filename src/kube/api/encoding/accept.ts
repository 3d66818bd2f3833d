/**
 * Decodes request bodies in JSON, YAML or protobuf to an object of the expected kind, with the checks of
 * fieldValidation. Error texts are those of Kubernetes.
 */

import type { ApiError } from '../api-error.js';
import { badRequest, unsupportedMediaType } from '../api-error.js';
import { invalid, invalidObject } from '../field-error.js';
import { goText, isJsonObject } from '../json-value.js';
import type { JsonObject, JsonValue, KubeObject } from '../object.js';
import { apiVersionOf, parseApiVersion } from '../object.js';
import { conform, TypeMismatchError } from '../schema/conform.js';
import type { Schema } from '../schema/schema.js';
import type { ParsedText } from './json-text.js';
import { appendPath, parseJsonText, TextError } from './json-text.js';
import { decodeProtobuf } from './protobuf.js';
import { keepRawTexts } from './raw-json.js';
import { jsonText } from './whole-json.js';
import { parseYamlText } from './yaml-text.js';

export type FieldValidation = 'Ignore' | 'Warn' | 'Strict';

/** Type that a body should have. A Kind is one. */
export interface Expected {
  readonly group: string;
  readonly version: string;
  readonly kind: string;
  readonly schema: Schema;
}

export const BODY_TYPES: readonly string[] = [
  'application/json',
  'application/yaml',
  'application/vnd.kubernetes.protobuf',
];

/** Decoded body, not yet checked against a schema. */
export type DecodedBody = ParsedText;

/** Media type without parameters. Defaults to JSON. */
export function mediaTypeOf(contentType: string | undefined): string {
  const type = contentType?.split(';', 1)[0]?.trim().toLowerCase() ?? '';
  return type === '' ? 'application/json' : type;
}

/**
 * Decodes a body to JSON.
 * @throws TextError if it cannot be parsed, ApiError 415 for another media type, 400 if it is nested too deeply
 */
export function decodeBody(body: Buffer, contentType: string | undefined): DecodedBody {
  switch (mediaTypeOf(contentType)) {
    case 'application/json':
      return parseJsonText(body.toString());
    case 'application/yaml':
      return parseYamlText(body.toString());
    case 'application/vnd.kubernetes.protobuf':
      return { value: decodeProtobuf(body), duplicates: [] };
    default:
      throw unsupportedMediaType(BODY_TYPES);
  }
}

/**
 * Reads the object in the body of a POST or PUT.
 * @param decode decodeBody, or a function that returns a body decoded before
 * @param warn called with each warning (fieldValidation Warn)
 * @throws ApiError 400
 */
export function readObject(
  body: Buffer,
  decode: () => DecodedBody,
  expected: Expected,
  validation: FieldValidation,
  warn: (text: string) => void,
): KubeObject {
  let decoded: DecodedBody;
  try {
    decoded = decode();
  } catch (error) {
    if (!(error instanceof TextError)) throw error;
    const why = `couldn't get version/kind; json parse error: ${error.message} (${summary(body)})`;
    throw unrecognized(expected, why);
  }
  return acceptObject(decoded, expected, validation, warn, summary(body));
}

/**
 * Checks apiVersion and kind of a decoded body, or sets them if they are missing, then applies the schema.
 * @throws ApiError 400
 */
export function acceptObject(
  decoded: DecodedBody,
  expected: Expected,
  validation: FieldValidation,
  warn: (text: string) => void,
  summarized = '',
): KubeObject {
  const { value } = decoded;
  if (!isJsonObject(value)) {
    const why = `couldn't get version/kind; json parse error: json: cannot unmarshal ${word(value)} into Go value`;
    throw unrecognized(expected, `${why} of type struct { APIVersion string; Kind string } (${summarized})`);
  }
  // Only custom resources must name their kind.
  if (expected.schema.ref === undefined && !value.kind) {
    const json = jsonText(value);
    throw unrecognized(expected, `Object 'Kind' is missing in '${json}' (${summary(Buffer.from(json))})`);
  }
  const named = checkType(value, expected);
  try {
    return fitted(decoded, value, expected, validation, warn);
  } catch (error) {
    if (error instanceof TypeMismatchError) throw cannotBeHandled(named, expected, error.message);
    throw error;
  }
}

/**
 * Applies the schema to the result of a patch. apiVersion and kind have been checked.
 * @param patch named in the error, rather than the whole object, which the user did not write
 * @returns unknown: texts of strict errors, `unknown field "spec.replica"`
 * @throws ApiError 422 for a value of a wrong type
 */
export function decodePatched(
  expected: Expected,
  document: JsonObject,
  patch: JsonValue,
): { object: KubeObject; unknown: readonly string[] } {
  try {
    const { value, unknown } = conform(expected.schema, document);
    return { object: typed(expected, value as JsonObject), unknown: unknown.map(unknownText) };
  } catch (error) {
    if (error instanceof TypeMismatchError) throw invalidPatchError(patch, error.message);
    throw error;
  }
}

/** Error 422 for a patch whose result does not fit the schema. */
export function invalidPatchError(patch: JsonValue, why: string): ApiError {
  return invalidObject('', '', '', [invalid('patch', jsonText(patch), why)]);
}

/** Returns the type that the body names. @throws ApiError 400 if it is not the expected one */
function checkType(value: JsonObject, expected: Expected): { version: string; kind: string } {
  const { apiVersion, kind } = value;
  const wanted = apiVersionOf(expected);
  const custom = expected.schema.ref === undefined;
  const version = custom || (typeof apiVersion === 'string' && apiVersion !== '') ? (apiVersion ?? '') : wanted;
  const named = typeof kind === 'string' && kind !== '' ? kind : expected.kind;
  if (version !== wanted) {
    throw badRequest(
      `the API version in the data (${goText(version)}) does not match the expected API version (${wanted})`,
    );
  }
  const type = { version: parseApiVersion(version).version, kind: named };
  if (named !== expected.kind) {
    const names = `(${type.version}.${named}) to (${type.version}.${expected.kind})`;
    throw cannotBeHandled(type, expected, `converting ${names}: unknown conversion`);
  }
  return type;
}

function fitted(
  decoded: DecodedBody,
  value: JsonObject,
  expected: Expected,
  validation: FieldValidation,
  warn: (text: string) => void,
): KubeObject {
  const { value: kept, unknown } = conform(expected.schema, value);
  if (validation !== 'Ignore') {
    const errors = decoded.yamlError === undefined ? [] : [decoded.yamlError];
    const texts = new Map(decoded.duplicates.map((path) => [path, duplicateText(path)]));
    const inOrder = texts.size > 0 && unknown.length > 0;
    for (const path of unknown) texts.set(path, unknownText(path));
    errors.push(...(inOrder ? new Set(ordered(texts, value)) : texts.values()));
    if (validation === 'Strict' && errors.length > 0) throw new TypeMismatchError(strictText(errors));
    for (const error of errors) warn(error);
  }
  const object = typed(expected, kept as JsonObject);
  if (decoded.text !== undefined) keepRawTexts(object, decoded.text);
  return object;
}

/** Orders the fields as usual: type, metadata, the rest. */
function typed(expected: Expected, object: JsonObject): KubeObject {
  const { apiVersion: _, kind: __, metadata, ...rest } = object;
  const bare = expected.schema.ref !== undefined && !expected.schema.properties?.().has('metadata');
  return {
    apiVersion: apiVersionOf(expected),
    kind: expected.kind,
    ...(bare ? {} : { metadata: isJsonObject(metadata) ? metadata : {} }),
    ...rest,
  } as KubeObject;
}

/** Texts by path, in the order of the fields in the body. */
function ordered(texts: ReadonlyMap<string, string>, value: JsonValue, path = ''): string[] {
  const own = texts.get(path);
  const below = Array.isArray(value)
    ? value.flatMap((item, i) => ordered(texts, item, appendPath(path, `[${i}]`)))
    : isJsonObject(value)
      ? Object.entries(value).flatMap(([name, field]) =>
          ordered(texts, field as JsonValue, appendPath(path, path ? `.${name}` : name)),
        )
      : [];
  return own === undefined ? below : [own, ...below];
}

export function duplicateText(path: string): string {
  return `duplicate field ${JSON.stringify(path)}`;
}

function unknownText(path: string): string {
  return `unknown field ${JSON.stringify(path)}`;
}

export function strictText(errors: readonly string[]): string {
  return `strict decoding error: ${errors.join(', ')}`;
}

function cannotBeHandled(named: { version: string; kind: string }, expected: Expected, why: string): ApiError {
  const { version, kind } = named;
  return badRequest(`${kind} in version ${JSON.stringify(version)} cannot be handled as a ${expected.kind}: ${why}`);
}

function unrecognized(expected: Expected, why: string): ApiError {
  return badRequest(`the object provided is unrecognized (must be of type ${expected.kind}): ${why}`);
}

const SUMMARY_MAX = 30;

/** First bytes for an error: as text if they begin an object, otherwise in hex. */
function summary(body: Buffer): string {
  if (body.length === 0) return '<empty>';
  const start = body.subarray(0, SUMMARY_MAX).toString(body[0] === 0x7b ? 'utf8' : 'hex');
  return body.length > SUMMARY_MAX ? `${start} ...` : start;
}

function word(value: JsonValue): string {
  if (Array.isArray(value)) return 'array';
  if (typeof value === 'bigint') return 'number';
  return value === null ? 'null' : typeof value === 'boolean' ? 'bool' : typeof value;
}
