/** Conversion between versions of a kind, for webhooks with matchPolicy Equivalent. */

import { copyJson } from '../../api/json-value.js';
import type { KubeObject } from '../../api/object.js';
import { apiVersionOf } from '../../api/object.js';
import type { Kind, Kinds } from '../kinds/kind.js';

/** Returns the other kinds that store the same objects. */
export function equivalents(kinds: Kinds, kind: Kind): Kind[] {
  return kinds.all().filter((other) => other !== kind && other.storageDir === kind.storageDir);
}

/**
 * Converts by way of the stored form. Returns a copy, or `object` itself if the kinds are the same or it is of a
 * subresource's own type.
 */
export function converted(object: KubeObject, from: Kind, to: Kind): KubeObject {
  if (from === to || object.kind !== from.kind) return object;
  const copy = copyJson(object);
  const stored = from.toStored?.(copy) ?? copy;
  const shown = copyJson(to.fromStored?.(stored) ?? stored);
  shown.apiVersion = apiVersionOf(to);
  shown.kind = to.kind;
  to.setDefaults?.(shown);
  return shown;
}

/** Replaces the content of `object` in place, so that all holders of it see the change. */
export function replaceFields(object: KubeObject, other: KubeObject): void {
  for (const field of Object.keys(object)) delete object[field];
  Object.assign(object, other);
}
