/** Validates CustomResourceDefinitions. Error texts are those of kube-apiserver. */

import { X509Certificate } from 'node:crypto';
import { parseGoUrl } from '../../../base/go/net-url.js';
import type {
  CustomResourceDefinitionNames,
  CustomResourceDefinitionSpec,
  CustomResourceDefinitionVersion,
} from '../../api/api-types.js';
import { hasCondition } from '../../api/conditions.js';
import { equalJson } from '../../api/json-value.js';
import { checkDnsSubdomain } from '../../api/names.js';
import {
  checkKind,
  checkName,
  validateClientConfig,
  validateReviewVersions,
} from '../kinds/admissionregistration/webhook-address.js';
import type { Field } from '../kinds/field.js';
import type { Definition } from './definition.js';
import { APPROVAL, isProtected } from './definition.js';
import { fieldAt } from './field-path.js';

const COLUMN_TYPES = ['boolean', 'date', 'integer', 'number', 'string'];
const COLUMN_FORMATS = ['byte', 'date', 'date-time', 'double', 'float', 'int32', 'int64', 'password'];
const SELECTABLE_TYPES = ['boolean', 'integer', 'string'];
const SELECTABLE_MAX = 8;
const WARNING_BYTES_MAX = 256;
const NO_DOT = 'must be a simple json path starting with .';

export function validateDefinitionName(definition: Field<Definition>): void {
  const { group = '', names } = definition.value.spec;
  for (const field of [definition.at('metadata').at('name'), definition.at('metadata').at('generateName')]) {
    if (field.value && field.value !== `${names.plural}.${group}`)
      field.invalid('must be spec.names.plural+"."+spec.group');
  }
}

/** Validates all but the schemas. */
export function validateDefinition(definition: Field<Definition>): void {
  const spec = definition.at('spec');
  const metadata = definition.at('metadata');
  validateGroup(spec.at('group'), metadata.at('annotations').entry(APPROVAL));
  spec.at('scope').mandatoryOneOf(['Cluster', 'Namespaced']);
  for (const name of ['plural', 'singular', 'kind', 'listKind'] as const) spec.at('names').at(name).mandatory();
  validateNames(spec.at('names'));
  validateVersions(spec.at('versions'));
  validateConversion(spec);
  if (spec.value.preserveUnknownFields) {
    const instead = 'set x-kubernetes-preserve-unknown-fields to true in spec.versions[*].schema instead';
    spec.at('preserveUnknownFields').invalid(`cannot set to true, ${instead}`);
  }
  validateStoredVersions(definition.at('status').at('storedVersions'), spec.value.versions ?? []);
}

export function validateDefinitionStatus(definition: Field<Definition>): void {
  validateNames(definition.at('status').at('acceptedNames'));
}

function validateStoredVersions(
  field: Field<string[] | null | undefined>,
  versions: readonly CustomResourceDefinitionVersion[],
): void {
  if (!field.value?.length) return field.invalid('must have at least one stored version');
  const left = new Set(field.value);
  for (const { name, storage } of versions) {
    if (!left.delete(name) && storage) field.invalid(`must have the storage version ${name}`);
  }
  for (const stored of field.items()) {
    const name = stored.value;
    if (versions.some((version) => version.name === name)) continue;
    stored.invalid(
      `missing from spec.versions; ${name} was previously a storage version, and must remain in spec.versions until a storage migration ensures no data remains persisted in ${name} and removes ${name} from status.storedVersions`,
    );
  }
}

/** Refuses changes to fields that existing objects depend on. */
export function validateDefinitionUpdate(definition: Field<Definition>, old: Definition): void {
  const spec = definition.at('spec');
  spec.at('group').unchanged(old.spec.group);
  spec.at('names').at('plural').unchanged(old.spec.names.plural);
  if (!hasCondition(old, 'Established')) return;
  spec.at('scope').unchanged(old.spec.scope);
  spec.at('names').at('kind').unchanged(old.spec.names.kind);
  const [bundle, before] = [spec.value, old.spec].map(({ conversion }) => conversion?.webhook?.clientConfig?.caBundle);
  if (
    spec.value.conversion?.strategy === 'Webhook' &&
    bundle &&
    !hasCertificate(bundle) &&
    (!before || hasCertificate(before))
  ) {
    const why = 'unable to load root certificates: unable to parse bytes as PEM block';
    spec.as('spec.conversion.webhookClientConfig.caBundle').invalid(why, bundle);
  }
}

function hasCertificate(bundle: string): boolean {
  const blocks = Buffer.from(bundle, 'base64')
    .toString()
    .match(/-----BEGIN CERTIFICATE-----[^-]*-----END CERTIFICATE-----/g);
  return (blocks ?? []).some((block) => {
    try {
      return new X509Certificate(block) !== undefined;
    } catch {
      return false;
    }
  });
}

function validateGroup(group: Field<string>, approval: Field<string | undefined>): void {
  if (group.value === '') return group.required();
  const wrong = checkDnsSubdomain(group.value);
  if (wrong.length > 0) group.invalid(wrong.join(','));
  else if (!group.value.includes('.')) group.invalid('should be a domain with at least one dot');
  if (!isProtected(group.value)) return;
  const see = 'see https://github.com/kubernetes/enhancements/pull/1111';
  const must = `protected groups must have approval annotation "${APPROVAL}"`;
  if (!approval.value) return approval.required(`${must}, ${see}`);
  const url = parseGoUrl(approval.value);
  if (!approval.value.startsWith('unapproved') && (typeof url === 'string' || !url.scheme || !url.host)) {
    approval.invalid(`${must} with either a URL or a reason starting with "unapproved", ${see}`);
  }
}

function validateNames(names: Field<CustomResourceDefinitionNames>): void {
  names.at('plural').optional(checkName);
  names.at('singular').optional(checkName);
  names.at('kind').optional(checkKind);
  names.at('listKind').optional(checkKind);
  for (const name of [...names.at('shortNames').items(), ...names.at('categories').items()]) name.matches(checkName);
  const { kind, listKind } = names.value;
  if (kind && kind === listKind) names.at('listKind').invalid('kind and listKind may not be the same');
}

type VersionField = Field<CustomResourceDefinitionVersion>;

/** Whether all versions agree in a part. Its faults are then told once, under its name in the older API. */
export function isShared(
  versions: readonly CustomResourceDefinitionVersion[],
  part: keyof CustomResourceDefinitionVersion,
): boolean {
  return versions.every((version) => equalJson(version[part], versions[0]![part]));
}

function validateVersions(field: Field<CustomResourceDefinitionVersion[]>): void {
  const versions = field.items();
  const names = versions.map(({ value }) => value.name);
  if (versions.filter(({ value }) => value.storage).length !== 1) {
    field.invalid('must have exactly one version marked as storage version', names);
  }
  if (new Set(names).size < names.length) field.invalid('must contain unique version names', names);
  versions.forEach(validateVersion);
  const [first] = versions;
  if (first === undefined) return;
  first.at('name').as('spec.version').optional(checkName);
  const holders = (part: keyof CustomResourceDefinitionVersion) =>
    isShared(field.value, part) ? [first.as('spec')] : versions;
  holders('subresources').forEach(validateScale);
  holders('additionalPrinterColumns').forEach(validateColumns);
  const hasSchema = isShared(field.value, 'schema') === isShared(field.value, 'selectableFields');
  for (const version of holders('selectableFields')) validateSelectableFields(version, hasSchema);
}

function validateVersion(version: VersionField): void {
  version.at('name').matches(checkName);
  const schema = version.at('schema').at('openAPIV3Schema');
  if (schema.value === undefined) schema.required();
  const warning = version.at('deprecationWarning');
  if (warning.value === undefined) return;
  if (!version.value.deprecated) return warning.invalid('can only be set for deprecated versions');
  if (Buffer.byteLength(warning.value) > WARNING_BYTES_MAX)
    warning.invalid(`must be <= ${WARNING_BYTES_MAX} characters long`);
  if (warning.value === '') warning.invalid('must not be an empty string');
  const at = warning.value.search(/(?! )[\p{C}\p{Z}]/u);
  if (at >= 0)
    warning.invalid(`must only contain printable UTF-8 characters; non-printable character found at index ${at}`);
}

/** @param hasSchema a cluster finds the schema only if versions share both it and these fields, or neither */
function validateSelectableFields(version: VersionField, hasSchema: boolean): void {
  const fields = version.at('selectableFields');
  const schema = version.value.schema?.openAPIV3Schema;
  if (!fields.value?.length) return;
  if (!hasSchema || schema === undefined)
    return fields.invalid('may only be set when validations.schema is included', '');
  const seen = new Set<string>();
  for (const path of fields.items().map((field) => field.at('jsonPath'))) {
    const found = path.value.includes('[') ? 'array notation is not allowed' : fieldAt(schema, path.value);
    if (path.value === '') path.required();
    else if (typeof found === 'string') path.invalid(`is an invalid path: ${found}`);
    else {
      if (/^metadata(\.|$)/.test(found.path)) path.invalid('must not point to fields in metadata');
      if (!SELECTABLE_TYPES.includes(found.schema.type ?? '')) {
        path.invalid(
          'must point to a field of type string, boolean or integer. Enum string fields and strings with formats are allowed.',
        );
      }
      path.once(seen);
    }
  }
  fields.with([...seen]).atMost(SELECTABLE_MAX);
}

const SCALE_PATHS = [
  ['specReplicasPath', ['spec']],
  ['statusReplicasPath', ['status']],
  ['labelSelectorPath', ['spec', 'status']],
] as const;

function validateScale(version: VersionField): void {
  const scale = version.at('subresources').at('scale');
  if (scale.value === undefined) return;
  for (const [name, parents] of SCALE_PATHS) {
    const path = scale.at(name);
    if (!path.value) {
      if (name !== 'labelSelectorPath') path.required();
      continue;
    }
    if (parents.some((parent) => path.value!.startsWith(`.${parent}.`))) continue;
    const where = parents.map((one) => `.${one}`).join(' or ');
    if (!path.value.startsWith('.')) path.invalid(NO_DOT);
    else path.invalid(`should be a json path under ${parents.length > 1 ? 'either ' : ''}${where}`);
  }
}

function validateColumns(version: VersionField): void {
  const types = `must be one of ${COLUMN_TYPES.join(',')}`;
  for (const column of version.at('additionalPrinterColumns').items()) {
    const { type, format, jsonPath } = column.value;
    column.at('name').mandatory();
    if (!type) column.at('type').required(types);
    else if (!COLUMN_TYPES.includes(type)) column.at('type').invalid(types);
    if (format && !COLUMN_FORMATS.includes(format)) {
      column.at('format').invalid(`must be one of ${COLUMN_FORMATS.join(',')}`);
    }
    // An invalid path is accepted, as upstream, and its column stays empty.
    const path = column.at('jsonPath').as(`${column.path}.JSONPath`);
    if (!jsonPath) path.required();
    else if (!jsonPath.startsWith('.')) path.invalid(NO_DOT);
  }
}

function validateConversion(spec: Field<CustomResourceDefinitionSpec>): void {
  const conversion = spec.at('conversion');
  const strategy = conversion.at('strategy');
  strategy.mandatoryOneOf(['None', 'Webhook']);
  if (strategy.value !== 'None' && spec.value.preserveUnknownFields) {
    strategy.invalid('must be None if spec.preserveUnknownFields is true');
  }
  const { clientConfig, conversionReviewVersions = [] } = conversion.value?.webhook ?? {};
  const config = conversion.below('webhookClientConfig', clientConfig);
  const versions = conversion.below('conversionReviewVersions', conversionReviewVersions);
  if (strategy.value === 'Webhook') {
    if (clientConfig === undefined) config.required('required when strategy is set to Webhook');
    else validateClientConfig(config.with(clientConfig));
    return validateReviewVersions(versions);
  }
  const why = 'should not be set when strategy is not set to Webhook';
  if (clientConfig !== undefined) config.forbidden(why);
  if (conversionReviewVersions?.length) versions.forbidden(why);
}
