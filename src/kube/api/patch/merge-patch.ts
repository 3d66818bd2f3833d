/** JSON merge patch (RFC 7386). */
import { getOwn } from '../../../base/util/objects/own.js';
import { isJsonObject, setOwn } from '../json-value.js';
import type { JsonObject, JsonValue } from '../object.js';

/**
 * Merges a patch into the target: objects field by field, null removes, all else replaces. The arguments are not
 * changed, but the result may share parts with them.
 */
export function applyMergePatch(target: JsonObject, patch: JsonObject): JsonObject {
  const result: JsonObject = { ...target };
  for (const name of Object.keys(patch)) {
    const wanted = patch[name];
    if (wanted === undefined) continue;
    if (wanted === null) {
      delete result[name];
      continue;
    }
    const current = getOwn(result, name);
    if (isJsonObject(wanted)) {
      setOwn(result, name, applyMergePatch(isJsonObject(current) ? current : {}, wanted));
    } else setOwn(result, name, Array.isArray(wanted) ? wanted.map(withoutNulls) : wanted);
  }
  return result;
}

/** Like the library of Kubernetes, drops null fields also from objects in a replacing list, but keeps null items. */
function withoutNulls(value: JsonValue): JsonValue {
  if (Array.isArray(value)) return value.map(withoutNulls);
  return isJsonObject(value) ? applyMergePatch({}, value) : value;
}
