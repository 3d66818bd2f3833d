/**
 * Metadata rules for all kinds: relations between fields, and immutable ones. Single names, labels and annotations are
 * checked in `names.ts`.
 */
import type { FieldError } from './field-error.js';
import { ERRORS_MAX, forbiddenField, invalid, required } from './field-error.js';
import type { NameRule } from './names.js';
import { checkDnsLabel, checkName, checkQualifiedName, validateAnnotations, validateLabels } from './names.js';
import type { ObjectMeta, OwnerReference } from './object.js';

export interface MetadataRules {
  readonly namespaced: boolean;
  /** Default dns-subdomain. */
  readonly nameRule?: NameRule;
  /** Refuses unknown finalizers without a domain, as for built-in kinds. */
  readonly strictFinalizers: boolean;
}

export const ORPHAN_FINALIZER = 'orphan';
export const FOREGROUND_FINALIZER = 'foregroundDeletion';
/** Finalizer of CustomResourceDefinitions, removed after all their objects. */
export const CLEANUP_FINALIZER = 'customresourcecleanup.apiextensions.k8s.io';
const BARE_FINALIZERS: readonly string[] = [ORPHAN_FINALIZER, FOREGROUND_FINALIZER, 'kubernetes'];

/** Validates the metadata of a new or changed object. */
export function validateMetadata(metadata: ObjectMeta, rules: MetadataRules): FieldError[] {
  return [
    ...nameErrors(metadata, rules),
    ...namespaceErrors(metadata, rules),
    ...((metadata.generation ?? 0) < 0
      ? [invalid('metadata.generation', metadata.generation, 'must be greater than or equal to 0')]
      : []),
    ...validateLabels(metadata.labels, 'metadata.labels'),
    ...validateAnnotations(metadata.annotations, 'metadata.annotations'),
    ...ownerErrors(metadata.ownerReferences ?? []),
    ...finalizerErrors(metadata.finalizers ?? [], rules.strictFinalizers),
  ];
}

function nameErrors(metadata: ObjectMeta, rules: MetadataRules): FieldError[] {
  const { name = '', generateName = '' } = metadata;
  const rule = rules.nameRule ?? 'dns-subdomain';
  const errors: FieldError[] = [];
  if (generateName !== '') {
    for (const e of checkName(rule, generateName, true)) errors.push(invalid('metadata.generateName', generateName, e));
  }
  if (name === '') errors.push(required('metadata.name', 'name or generateName is required'));
  else for (const e of checkName(rule, name)) errors.push(invalid('metadata.name', name, e));
  return errors;
}

function namespaceErrors(metadata: ObjectMeta, rules: MetadataRules): FieldError[] {
  const { namespace = '' } = metadata;
  if (!rules.namespaced) {
    return namespace === '' ? [] : [forbiddenField('metadata.namespace', 'not allowed on this type')];
  }
  if (namespace === '') return [required('metadata.namespace')];
  return checkDnsLabel(namespace).map((e) => invalid('metadata.namespace', namespace, e));
}

function ownerErrors(owners: readonly OwnerReference[]): FieldError[] {
  const field = 'metadata.ownerReferences';
  const errors: FieldError[] = [];
  let controller: string | undefined;
  let controllers = 0;
  for (const [i, owner] of owners.entries()) {
    if (errors.length >= ERRORS_MAX) break;
    const [version, ...more] = (owner.apiVersion ?? '').split('/').reverse();
    if (owner.apiVersion && (version === '' || more.length > 1)) {
      errors.push(invalid(`${field}[${i}].apiVersion`, owner.apiVersion, 'must be <group>/<version> or <version>'));
    }
    for (const property of ['apiVersion', 'kind', 'name', 'uid'] as const) {
      if (!owner[property]) errors.push(required(`${field}[${i}].${property}`, 'must not be empty'));
    }
    if (owner.kind === 'Event' && owner.apiVersion === 'v1') {
      errors.push(invalid(`${field}[${i}]`, owner, '/v1, Kind=Event is disallowed from being an owner'));
    }
    if (owner.controller !== true) continue;
    // Told once, since the error repeats the whole list.
    if (++controllers === 2) {
      const why = `Only one reference can have Controller set to true. Found "true" in references for ${controller} and ${owner.kind}/${owner.name}`;
      errors.push(invalid(field, owners, why));
    }
    controller = `${owner.kind}/${owner.name}`;
  }
  return errors;
}

/** Refuses a finalizer without a domain unless it is a known one. */
export function checkFinalizer(finalizer: string): string[] {
  if (finalizer.includes('/') || BARE_FINALIZERS.includes(finalizer)) return [];
  return ['name is neither a standard finalizer name nor is it fully qualified'];
}

function finalizerErrors(finalizers: readonly string[], strict: boolean): FieldError[] {
  const field = 'metadata.finalizers';
  const errors: FieldError[] = [];
  finalizers.forEach((finalizer, i) => {
    if (errors.length >= ERRORS_MAX) return;
    for (const e of checkQualifiedName(finalizer)) errors.push(invalid(field, finalizer, e));
    if (strict) errors.push(...checkFinalizer(finalizer).map((e) => invalid(`${field}[${i}]`, finalizer, e)));
  });
  if (finalizers.includes(ORPHAN_FINALIZER) && finalizers.includes(FOREGROUND_FINALIZER)) {
    const why = `finalizer ${ORPHAN_FINALIZER} and ${FOREGROUND_FINALIZER} cannot be both set`;
    errors.push(invalid(field, finalizers, why));
  }
  return errors;
}

/** Validates immutable metadata. Fields that the client left out have been copied from `old` before. */
export function validateMetadataUpdate(metadata: ObjectMeta, old: ObjectMeta): FieldError[] {
  const errors: FieldError[] = [];
  if (old.deletionTimestamp !== undefined) {
    const before = new Set(old.finalizers);
    const added = (metadata.finalizers ?? []).filter((f) => !before.has(f));
    if (added.length > 0) {
      const list = added.map((f) => JSON.stringify(f)).join(', ');
      const why = `no new finalizers can be added if the object is being deleted, found new finalizers []string{${list}}`;
      errors.push(forbiddenField('metadata.finalizers', why));
    }
  }
  const fields = [
    'name',
    'namespace',
    'uid',
    'creationTimestamp',
    'deletionTimestamp',
    'deletionGracePeriodSeconds',
  ] as const;
  for (const field of fields) {
    if ((metadata[field] ?? '') !== (old[field] ?? '')) {
      errors.push(invalid(`metadata.${field}`, metadata[field], 'field is immutable'));
    }
  }
  return errors;
}
