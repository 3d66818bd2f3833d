/** Validates CustomResourceDefinitions. Error texts are those of kube-apiserver. */

import type {
  CustomResourceDefinitionNames,
  CustomResourceDefinitionSpec,
  CustomResourceDefinitionVersion,
  JSONSchemaProps,
} from '../../api/api-types.js';
import { hasCondition } from '../../api/conditions.js';
import type { FieldError } from '../../api/field-error.js';
import { equalJson } from '../../api/json-value.js';
import { checkDns1035Label, checkDnsSubdomain } from '../../api/names.js';
import { parseJsonPath, plainFields } from '../../api/selectors/json-path.js';
import { runYielding } from '../../util/turn.js';
import type { Field } from '../kinds/field.js';
import { compileRules } from './custom-rules.js';
import { customSchema } from './custom-schema.js';
import type { Definition } from './definition.js';
import { validateStructural } from './structural-rules.js';
import { REVIEW_VERSIONS } from './webhook-conversion.js';

const COLUMN_TYPES = ['boolean', 'date', 'integer', 'number', 'string'];
const COLUMN_FORMATS = ['byte', 'date', 'date-time', 'double', 'float', 'int32', 'int64', 'password'];
const SELECTABLE_TYPES = ['boolean', 'integer', 'string'];
const APPROVAL = 'api-approved.kubernetes.io';

export function validateDefinition(definition: Field<Definition>): void {
  const spec = definition.at('spec');
  const { group, names, versions = [] } = spec.value;
  const metadata = definition.at('metadata');
  if (metadata.value.name !== `${names.plural}.${group}`) {
    metadata.at('name').invalid('must be spec.names.plural+"."+spec.group', metadata.value.name ?? '');
  }
  validateGroup(spec.at('group'), metadata.at('annotations').entry(APPROVAL));
  spec.at('scope').mandatoryOneOf(['Cluster', 'Namespaced']);
  validateNames(spec.at('names'));
  validateVersions(spec.at('versions'));
  validateConversion(spec);
  if (spec.value.preserveUnknownFields) {
    const instead = 'set x-kubernetes-preserve-unknown-fields to true in spec.versions[*].schema instead';
    spec.at('preserveUnknownFields').invalid(`cannot set to true, ${instead}`);
  }
  for (const stored of definition.at('status').at('storedVersions').items()) {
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
}

function validateGroup(group: Field<string>, approval: Field<string | undefined>): void {
  if (group.value === '') return group.required();
  const wrong = checkDnsSubdomain(group.value);
  if (wrong.length > 0) group.invalid(wrong.join(','));
  else if (!group.value.includes('.')) group.invalid('should be a domain with at least one dot');
  if (!/(^|\.)(k8s|kubernetes)\.io$/.test(group.value)) return;
  const see = 'see https://github.com/kubernetes/enhancements/pull/1111';
  const must = `protected groups must have approval annotation "${APPROVAL}"`;
  if (!approval.value) approval.required(`${must}, ${see}`);
  else if (!approval.value.startsWith('unapproved') && !URL.canParse(approval.value)) {
    approval.invalid(`${must} with either a URL or a reason starting with "unapproved", ${see}`);
  }
}

/** Lists all that is wrong with a name as one error. */
function checkName(name: string): string[] {
  const wrong = checkDns1035Label(name);
  return wrong.length === 0 ? [] : [wrong.join(',')];
}

function checkKind(kind: string): string[] {
  return checkName(kind.toLowerCase()).map((e) => `may have mixed case, but should otherwise match: ${e}`);
}

function validateNames(names: Field<CustomResourceDefinitionNames>): void {
  names.at('plural').mandatory(checkName);
  names.at('singular').mandatory(checkName);
  names.at('kind').mandatory(checkKind);
  names.at('listKind').mandatory(checkKind);
  for (const name of [...names.at('shortNames').items(), ...names.at('categories').items()]) name.matches(checkName);
  const { kind, listKind } = names.value;
  if (kind && kind === listKind) names.at('listKind').invalid('kind and listKind may not be the same');
}

type VersionField = Field<CustomResourceDefinitionVersion>;

/** Parts that versions may have in common. */
const PARTS = [
  ['schema', validateSchema],
  ['subresources', validateScale],
  ['additionalPrinterColumns', validateColumns],
  ['selectableFields', validateSelectableFields],
] as const;

function validateVersions(field: Field<CustomResourceDefinitionVersion[]>): void {
  const versions = field.items();
  const names = versions.map(({ value }) => value.name);
  if (versions.filter(({ value }) => value.storage).length !== 1) {
    field.invalid('must have exactly one version marked as storage version', names);
  }
  if (new Set(names).size < names.length) field.invalid('must contain unique version names', names);
  versions.forEach(validateVersion);
  const [first, ...others] = versions;
  if (first === undefined) return;
  for (const [part, validate] of PARTS) {
    // A part that is equal in all versions is reported once, under its name in the older API.
    if (others.every(({ value }) => equalJson(value[part], first.value[part]))) validate(first.as('spec'));
    else versions.forEach(validate);
  }
}

function validateVersion(version: VersionField): void {
  version.at('name').matches(checkName);
  const schema = version.at('schema').at('openAPIV3Schema');
  if (schema.value === undefined) schema.required('schemas are required');
  const warning = version.at('deprecationWarning');
  if (warning.value === undefined) return;
  if (!version.value.deprecated) warning.invalid('can only be set for deprecated versions');
  if (warning.value === '') warning.invalid('must not be an empty string');
}

function validateSchema(version: VersionField): void {
  const part = version.at('schema');
  const schema = (version.path === 'spec' ? part.as('spec.validation') : part).at('openAPIV3Schema');
  if (schema.value !== undefined) validateStructural(schema.with(schema.value));
}

/** Checks the rules of all versions. @param errors found in the definition: wrong schemas have no types for rules */
export async function checkDefinitionRules({ spec }: Definition, errors: readonly FieldError[]): Promise<FieldError[]> {
  const found: FieldError[] = [];
  if (errors.some(({ field }) => field.includes('openAPIV3Schema'))) return found;
  const schemas = (spec.versions ?? []).map(({ schema }) => schema?.openAPIV3Schema);
  const same = schemas.every((schema) => equalJson(schema, schemas[0]));
  for (const [i, schema] of (same ? schemas.slice(0, 1) : schemas).entries()) {
    const at = same ? 'spec.validation' : `spec.versions[${i}].schema`;
    if (schema !== undefined) await runYielding(compileRules(customSchema(schema), `${at}.openAPIV3Schema`, found));
  }
  return found;
}

function validateSelectableFields(version: VersionField): void {
  const seen = new Set<string>();
  for (const field of version.at('selectableFields').items()) {
    const path = field.at('jsonPath');
    const fields = propertiesOf(path.value);
    if (path.value === '') path.required();
    else if (fields === undefined) path.invalid('is an invalid path');
    else if (seen.has(path.value)) path.duplicate();
    else {
      const schema = schemaAt(version.value.schema?.openAPIV3Schema, fields);
      if (schema === undefined) path.invalid('is an invalid path: does not refer to a valid field');
      else if (!SELECTABLE_TYPES.includes(schema.type ?? '')) {
        path.invalid(
          'must point to a field of type string, boolean or integer. Enum string fields and strings with formats are allowed.',
        );
      }
    }
    seen.add(path.value);
  }
}

/** Schema of a nested field, by its path. */
function schemaAt(schema: JSONSchemaProps | undefined, fields: readonly string[]): JSONSchemaProps | undefined {
  let found = schema;
  for (const property of fields) {
    const { properties, additionalProperties }: JSONSchemaProps = found ?? {};
    if (properties === undefined) found = typeof additionalProperties === 'object' ? additionalProperties : undefined;
    else found = Object.hasOwn(properties, property) ? properties[property] : undefined;
  }
  return found;
}

/** Fields that a path like `.spec.replicas` names; undefined if it does more. */
function propertiesOf(path: string): readonly string[] | undefined {
  if (!path.startsWith('.')) return undefined;
  try {
    return plainFields(parseJsonPath(path));
  } catch {
    return undefined;
  }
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
    const [parent, property] = propertiesOf(path.value) ?? [];
    if (property !== undefined && parents.some((one) => one === parent)) continue;
    const where = parents.map((one) => `.${one}`).join(' or ');
    path.invalid(`should be a json path under ${parents.length > 1 ? 'either ' : ''}${where}`);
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
    else if (!jsonPath.startsWith('.')) path.invalid('must be a simple json path starting with .');
  }
}

function validateConversion(spec: Field<CustomResourceDefinitionSpec>): void {
  const conversion = spec.at('conversion');
  const strategy = conversion.at('strategy');
  if (!strategy.value) strategy.required();
  else if (!['None', 'Webhook'].includes(strategy.value)) strategy.notSupported(['None', 'Webhook']);
  const webhook = conversion.at('webhook');
  if (strategy.value !== 'Webhook') {
    if (webhook.value !== undefined) webhook.forbidden('should not be set when strategy is not set to Webhook');
    return;
  }
  const { clientConfig, conversionReviewVersions = [] } = webhook.value ?? {};
  if (clientConfig === undefined) {
    webhook.at('clientConfig').required('required when strategy is set to Webhook');
  } else if ((clientConfig.url === undefined) === (clientConfig.service === undefined)) {
    webhook.at('clientConfig').required('exactly one of url or service is required');
  }
  if (!conversionReviewVersions.some((version) => REVIEW_VERSIONS.includes(version))) {
    const why = `must include at least one of ${REVIEW_VERSIONS.join(', ')}`;
    webhook.at('conversionReviewVersions').invalid(why, conversionReviewVersions);
  }
}
