import { decodeProtobuf } from '../../api/encoding/protobuf.js';
import { keepRawTexts, objectText } from '../../api/encoding/raw-json.js';
import { parseWhole } from '../../api/encoding/whole-json.js';
import { equalJson } from '../../api/json-value.js';
import type { KubeObject, ObjectMeta } from '../../api/object.js';
import { parseApiVersion } from '../../api/object.js';
import { conform } from '../../api/schema/conform.js';
import { schemaOfKind } from '../../api/types/index.js';

/** Stored form: JSON with apiVersion and kind first, without resourceVersion and selfLink. */
export function encodeStored(object: KubeObject): Buffer {
  const { apiVersion, kind, metadata, ...rest } = object;
  const { resourceVersion: _, selfLink: __, ...kept } = metadata as ObjectMeta & { selfLink?: string };
  const stored = { apiVersion, kind, metadata: kept, ...rest };
  return Buffer.from(objectText(stored));
}

/** Parses the stored form, as `encodeStored` wrote it. */
export function parseStored(value: Buffer): KubeObject {
  const text = value.toString('utf8');
  const object = parseWhole(text);
  keepRawTexts(object ?? {}, text);
  return object;
}

/** Sets the defaults of an object in place. */
export type SetDefaults = (object: KubeObject) => void;

/** Stored objects that have the defaults of their stored version. */
const complete = new WeakSet<KubeObject>();

export const isComplete = (stored: KubeObject): boolean => complete.has(stored);

/** Notes that the object has its defaults. */
export function markComplete(object: KubeObject): KubeObject {
  complete.add(object);
  return object;
}

/**
 * @param revision mod revision of the key, which becomes the resourceVersion
 * @param setDefaults of the stored version; objects written by an older build may lack some
 * @throws Error if the bytes are no stored object
 */
export function decodeStored(value: Buffer, revision: number, setDefaults?: SetDefaults): KubeObject {
  const object = (value.toString('latin1', 0, 4) === 'k8s\0' ? fromProtobuf(value) : parseStored(value)) as KubeObject;
  if (
    typeof object !== 'object' ||
    object === null ||
    typeof object.metadata !== 'object' ||
    object.metadata === null
  ) {
    throw new TypeError('not an object with metadata');
  }
  object.metadata.resourceVersion = String(revision);
  if (setDefaults === undefined) return object;
  setDefaults(object);
  return markComplete(object);
}

/** A kube-apiserver stores built-in kinds as protobuf, unless it is told otherwise. */
export function fromProtobuf(value: Buffer): unknown {
  const object = decodeProtobuf(value);
  const { group, version } = parseApiVersion(String(object.apiVersion));
  const schema = schemaOfKind(group, version, String(object.kind));
  return schema === undefined ? object : conform(schema, object).value;
}

/** Copies the object with another resourceVersion. */
export function withResourceVersion(object: KubeObject, revision: number): KubeObject {
  const copy = { ...object, metadata: { ...object.metadata, resourceVersion: String(revision) } };
  return isComplete(object) ? markComplete(copy) : copy;
}

/** Whether two objects differ in nothing but the revision, so that a write would change nothing. */
export function sameStored(a: KubeObject, b: KubeObject): boolean {
  const without = (object: KubeObject) => {
    const { metadata, ...rest } = object;
    const { resourceVersion: _, selfLink: __, ...kept } = metadata as ObjectMeta & { selfLink?: string };
    return { ...rest, metadata: kept };
  };
  return equalJson(without(a), without(b));
}
