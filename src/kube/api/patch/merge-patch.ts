/** JSON merge patch (RFC 7386). */
import { getMember, isJsonObject, setMember } from '../json-value.js';
import type { JsonObject, JsonValue } from '../object.js';

/**
 * Merges a patch into the target: objects member by member, null removes, all else replaces. The arguments are not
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
    const current = getMember(result, name);
    if (isJsonObject(wanted)) {
      setMember(result, name, applyMergePatch(isJsonObject(current) ? current : {}, wanted));
    } else setMember(result, name, Array.isArray(wanted) ? wanted.map(withoutNulls) : wanted);
  }
  return result;
}

/** Like the library of Kubernetes, drops null members also from objects in a replacing list, but keeps null items. */
function withoutNulls(value: JsonValue): JsonValue {
  if (Array.isArray(value)) return value.map(withoutNulls);
  return isJsonObject(value) ? applyMergePatch({}, value) : value;
}
