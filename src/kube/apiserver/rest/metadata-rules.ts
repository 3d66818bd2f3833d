/** Metadata rules of every write, whatever the kind. */
import { randomInt, randomUUID } from 'node:crypto';
import { badRequest, conflict } from '../../api/api-error.js';
import type { FieldError } from '../../api/field-error.js';
import { invalid, invalidObject } from '../../api/field-error.js';
import { equalJson, jsonKey } from '../../api/json-value.js';
import type { MetadataRules } from '../../api/metadata-validation.js';
import type { KubeObject, ObjectMeta, OwnerReference } from '../../api/object.js';
import { timeText } from '../../api/time-text.js';
import type { Kind } from '../kinds/kind.js';

/** Alphabet of generated names: no vowels, and no digits that look like letters. */
const NAME_LETTERS = 'bcdfghjklmnpqrstvwxz2456789';
const NAME_SUFFIX = 5;
const NAME_PREFIX_MAX = 58;

export function generatedName(prefix: string): string {
  let name = prefix.slice(0, NAME_PREFIX_MAX);
  for (let i = 0; i < NAME_SUFFIX; i++) name += NAME_LETTERS[randomInt(NAME_LETTERS.length)];
  return name;
}

/** Groups whose objects, like custom resources and Events of the core group, may have finalizers without a domain. */
const LOOSE_GROUPS = /^(admissionregistration|apiextensions|apiregistration|coordination|node)\.k8s\.io$/;

export function metadataRules({ group, plural, namespaced, nameRule, noStrategicPatch }: Kind): MetadataRules {
  const isLoose = noStrategicPatch === true || LOOSE_GROUPS.test(group) || (group === '' && plural === 'events');
  return { namespaced, strictFinalizers: !isLoose, ...(nameRule === undefined ? {} : { nameRule }) };
}

/** @throws ApiError 400 if the object names another namespace than the path */
export function takeNamespace(kind: Kind, object: KubeObject, namespace: string): void {
  const sent = object.metadata.namespace ?? '';
  if (!kind.namespaced) delete object.metadata.namespace;
  else if (sent === '') object.metadata.namespace = namespace;
  else if (sent !== namespace) {
    throw badRequest('the namespace of the provided object does not match the namespace sent on the request');
  }
}

/** @throws ApiError 400 if the object names another object than the path */
export function checkSentName(object: KubeObject, name: string): void {
  const sent = object.metadata.name ?? '';
  if (sent === '') {
    throw badRequest(`the name of the object (${name} based on URL) was undeterminable: name must be provided`);
  }
  if (sent !== name) throw badRequest(`the name of the object (${sent}) does not match the name on the URL (${name})`);
}

/** Removes the metadata that a client cannot choose for a new object. */
export function wipeMetadata(object: KubeObject): void {
  const metadata = object.metadata as ObjectMeta & { selfLink?: string };
  delete metadata.uid;
  delete metadata.creationTimestamp;
  delete metadata.resourceVersion;
  delete metadata.selfLink;
  delete metadata.deletionTimestamp;
  delete metadata.deletionGracePeriodSeconds;
}

/** Sets the metadata of a new object that only the server decides. */
export function startMetadata(kind: Kind, object: KubeObject, now: number): void {
  wipeMetadata(object);
  const { metadata } = object;
  metadata.uid = randomUUID();
  metadata.creationTimestamp = timeText(now);
  if (kind.hasGeneration) metadata.generation = 1;
  if ((metadata.name ?? '') === '' && (metadata.generateName ?? '') !== '') {
    metadata.name = generatedName(metadata.generateName!);
  }
}

/** Restores the server's own metadata in an updated object, whether the client left it out or changed it. */
export function carryMetadata(object: KubeObject, old: KubeObject): void {
  const metadata = object.metadata as ObjectMeta & { selfLink?: string };
  const before = old.metadata;
  delete metadata.selfLink;
  for (const field of ['name', 'namespace', 'uid', 'resourceVersion', 'generation', 'creationTimestamp'] as const) {
    carry(metadata, before, field);
  }
  if (!metadata.deletionTimestamp || before.deletionTimestamp) carry(metadata, before, 'deletionTimestamp');
  if (metadata.deletionGracePeriodSeconds === undefined) carry(metadata, before, 'deletionGracePeriodSeconds');
}

function carry<F extends keyof ObjectMeta>(metadata: ObjectMeta, before: ObjectMeta, field: F): void {
  if (before[field] === undefined) delete metadata[field];
  else metadata[field] = before[field];
}

/** Removes repeated owner references. @returns the uids of the removed ones */
export function dropRepeatedOwners(metadata: ObjectMeta): string[] {
  const owners = new Map<string, OwnerReference>();
  const repeated: string[] = [];
  for (const owner of metadata.ownerReferences ?? []) {
    const key = jsonKey(owner);
    if (owners.has(key)) repeated.push(owner.uid);
    else owners.set(key, owner);
  }
  if (repeated.length > 0) metadata.ownerReferences = [...owners.values()];
  return repeated;
}

/** Checks uid and resourceVersion after a patch. Controllers know by the 422 that the object has been replaced. */
export function checkPatchedIdentity(kind: Kind, { uid, resourceVersion }: ObjectMeta, old: KubeObject): void {
  const name = old.metadata.name ?? '';
  if (resourceVersion && resourceVersion !== old.metadata.resourceVersion) throw conflict(kind, name);
  if (!uid || uid === old.metadata.uid) return;
  throw invalidObject(kind.group, kind.kind, name, [invalid('metadata.uid', uid, 'field is immutable')]);
}

/** Checks uid and resourceVersion of an update. The kind says whether one without a version, or with 0, is allowed. */
export function checkSentIdentity(kind: Kind, sent: ObjectMeta, old: KubeObject): void {
  const name = old.metadata.name ?? '';
  const { uid, resourceVersion } = old.metadata;
  if (sent.uid !== undefined && sent.uid !== '' && sent.uid !== uid) {
    const why = `Precondition failed: UID in precondition: ${sent.uid}, UID in object meta: ${uid ?? ''}`;
    throw conflict(kind, name, why);
  }
  if (['', '0'].includes(sent.resourceVersion ?? '')) {
    if (kind.allowUnconditionalUpdate !== false) return;
    // Exact text of Kubernetes, which users search for.
    const message = 'Invalid value: 0x0: must be specified for an update';
    const error: FieldError = { type: 'FieldValueInvalid', field: 'metadata.resourceVersion', message };
    throw invalidObject(kind.group, kind.plural, name, [error]);
  }
  if (sent.resourceVersion !== resourceVersion) throw conflict(kind, name);
}

/** Whether anything but metadata and status differs. */
export function specChanged(a: KubeObject, b: KubeObject): boolean {
  const { metadata: _, status: __, ...restA } = a;
  const { metadata: ___, status: ____, ...restB } = b;
  return !equalJson(restA, restB);
}
