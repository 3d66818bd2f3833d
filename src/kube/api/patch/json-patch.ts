/**
 * JSON Patch (RFC 6902, RFC 6901) with the deviations of the library in kubectl and the API server: negative indexes
 * count from the end, `test` of a missing field against null passes, a missing `value` and a missing field to `copy`
 * count as null, and `replace` creates a missing field and may alone replace the whole document.
 */

import { getOwn } from '../../../base/util/objects/own.js';
import { runSync } from '../../util/turn.js';
import { ApiError, badRequest } from '../api-error.js';
import { checkNesting } from '../encoding/json-text.js';
import { jsonText } from '../encoding/whole-json.js';
import { copyJson, equalJson, isJsonObject, setOwn } from '../json-value.js';
import type { JsonObject, JsonValue } from '../object.js';

/** Patches with more operations are refused with 413. */
export const JSON_PATCH_OPERATIONS_MAX = 10_000;
/**
 * Maximum of bytes that `copy` operations may add, since copying a part into itself doubles it. Same limit as in
 * kube-apiserver.
 */
const COPIED_BYTES_MAX = 3 * 1024 * 1024;
/** Maximum of list items that insertions and removals may shift, about 0.1 s of work. */
const SHIFTED_ITEMS_MAX = 64_000_000;

/** Work done so far that can grow faster than the patch itself. */
interface PatchCost {
  copiedBytes: number;
  shiftedItems: number;
}

type Container = JsonObject | JsonValue[];

/** Target of a pointer: the container and the last step in it. */
interface PointerTarget {
  readonly parent: Container;
  readonly key: string;
}

/** Operations between two pauses of a long patch. */
const STEP_OPERATIONS = 500;
/** Bytes that may be copied between them. */
const STEP_BYTES = 256 * 1024;

/**
 * Applies all operations to a copy of the document, in steps.
 * @throws ApiError 400 for an invalid patch, 413 for too many operations, 422 if an operation or test fails. The 422
 * has the text of Kubernetes, which does not name the operation.
 */
export function* jsonPatchSteps(
  document: JsonObject,
  operations: readonly JsonValue[],
): Generator<void, JsonObject, void> {
  if (!Array.isArray(operations))
    throw badRequest('json: cannot unmarshal object into Go value of type jsonpatch.Patch');
  if (operations.length > JSON_PATCH_OPERATIONS_MAX) {
    const limit = `The allowed maximum operations in a JSON patch is ${JSON_PATCH_OPERATIONS_MAX}`;
    const message = `Request entity too large: ${limit}, got ${operations.length}`;
    throw new ApiError(413, 'RequestEntityTooLarge', message, {});
  }
  let root: JsonValue = copyJson(document);
  const work: PatchCost = { copiedBytes: 0, shiftedItems: 0 };
  let bytesBefore = 0;
  for (const [done, operation] of operations.entries()) {
    if (done % STEP_OPERATIONS === 0 || work.copiedBytes - bytesBefore > STEP_BYTES) {
      bytesBefore = work.copiedBytes;
      yield;
    }
    if (!isJsonObject(operation)) {
      throw badRequest(`json: cannot unmarshal ${typeof operation} into Go value of type jsonpatch.Operation`);
    }
    root = applyOperation(root, operation, work);
  }
  if (!isJsonObject(root)) throw refused();
  // Operations can nest a value without bound, and their pointers can name any field.
  checkNesting(root);
  return root;
}

/** The same at once. */
export function applyJsonPatch(document: JsonObject, operations: readonly JsonValue[]): JsonObject {
  return runSync(jsonPatchSteps(document, operations));
}

const REFUSED = 'the server rejected our request due to an error in our request';

/** A `test` operation found another value. */
export class PatchTestFailed extends ApiError {}

function refused(): ApiError {
  return new ApiError(422, 'Invalid', REFUSED, {});
}

function applyOperation(root: JsonValue, operation: JsonObject, work: PatchCost): JsonValue {
  const path = pointer(operation, 'path');
  switch (operation.op) {
    case 'add':
      insert(root, path, copyJson(operation.value ?? null), work);
      return root;
    case 'remove':
      take(root, path, work);
      return root;
    case 'replace': {
      const value = copyJson(operation.value ?? null);
      if (path === '') return value;
      const place = find(root, path);
      if (place === undefined || (Array.isArray(place.parent) && read(place) === undefined)) throw refused();
      write(place, value);
      return root;
    }
    case 'move': {
      const from = pointer(operation, 'from');
      insert(root, path, take(root, from, work), work);
      return root;
    }
    case 'copy': {
      const from = pointer(operation, 'from');
      const place = find(root, from);
      if (place === undefined || (Array.isArray(place.parent) && read(place) === undefined)) throw refused();
      const value = read(place) ?? null;
      checkNesting(value);
      work.copiedBytes += Buffer.byteLength(jsonText(value));
      if (work.copiedBytes > COPIED_BYTES_MAX) throw refused();
      insert(root, path, copyJson(value), work);
      return root;
    }
    case 'test': {
      const wanted = operation.value ?? null;
      if (path === '') {
        if (!equalJson(root, wanted)) throw new PatchTestFailed(422, 'Invalid', REFUSED, {});
        return root;
      }
      const place = find(root, path);
      if (place === undefined) throw refused();
      if (!equalJson(read(place) ?? null, wanted)) throw new PatchTestFailed(422, 'Invalid', REFUSED, {});
      return root;
    }
    default:
      throw refused();
  }
}

function pointer(operation: JsonObject, field: 'path' | 'from'): string {
  const text = operation[field];
  if (typeof text !== 'string') throw refused();
  return text;
}

/**
 * Returns the container of the pointer's last step, or undefined if it does not exist. Text before the first `/` is
 * ignored.
 */
function find(root: JsonValue, path: string): PointerTarget | undefined {
  const steps = path.split('/');
  if (steps.length < 2) return undefined;
  let at: JsonValue | undefined = root;
  for (let i = 1; i < steps.length - 1; i++) {
    if (!isContainer(at)) return undefined;
    at = read({ parent: at, key: stepName(steps[i]!) });
  }
  return isContainer(at) ? { parent: at, key: stepName(steps[steps.length - 1]!) } : undefined;
}

function stepName(step: string): string {
  return step.includes('~') ? step.replaceAll('~1', '/').replaceAll('~0', '~') : step;
}

function isContainer(value: JsonValue | undefined): value is Container {
  return typeof value === 'object' && value !== null;
}

/** Returns undefined for an invalid index. @param size length of the list, plus one for insertions */
function indexOf(key: string, size: number): number | undefined {
  if (!/^[+-]?\d+$/.test(key)) return undefined;
  const n = Number(key);
  const index = n < 0 ? n + size : n;
  return index >= 0 && index < size ? index : undefined;
}

function read({ parent, key }: PointerTarget): JsonValue | undefined {
  if (!Array.isArray(parent)) return getOwn(parent, key);
  const index = indexOf(key, parent.length);
  return index === undefined ? undefined : parent[index];
}

/** In a list the index must exist: call `read` first. */
function write({ parent, key }: PointerTarget, value: JsonValue): void {
  if (Array.isArray(parent)) parent[indexOf(key, parent.length)!] = value;
  else setOwn(parent, key, value);
}

function insert(root: JsonValue, path: string, value: JsonValue, work: PatchCost): void {
  const place = find(root, path);
  if (place === undefined) throw refused();
  const { parent, key } = place;
  if (!Array.isArray(parent)) {
    setOwn(parent, key, value);
    return;
  }
  const index = key === '-' ? parent.length : indexOf(key, parent.length + 1);
  if (index === undefined) throw refused();
  shift(parent.length - index, work);
  parent.splice(index, 0, value);
}

function take(root: JsonValue, path: string, work: PatchCost): JsonValue {
  const place = find(root, path);
  const value = place === undefined ? undefined : read(place);
  if (place === undefined || value === undefined) throw refused();
  if (Array.isArray(place.parent)) {
    const index = indexOf(place.key, place.parent.length)!;
    shift(place.parent.length - index, work);
    place.parent.splice(index, 1);
  } else delete place.parent[place.key];
  return value;
}

/** @throws ApiError 422 if the patch shifts too many items */
function shift(items: number, work: PatchCost): void {
  work.shiftedItems += items;
  if (work.shiftedItems > SHIFTED_ITEMS_MAX) throw refused();
}
