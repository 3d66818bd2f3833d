/** Builds a Kind for each served version of a custom resource. */

import { ageSince } from '../../api/age.js';
import type {
  CustomResourceColumnDefinition,
  CustomResourceDefinitionVersion,
  CustomResourceSubresourceScale,
} from '../../api/api-types.js';
import { compareVersions } from '../../api/discovery/served-kind.js';
import { isNumeric, jsonText } from '../../api/encoding/whole-json.js';
import { checkFinalizer } from '../../api/metadata-validation.js';
import type { JsonObject, JsonValue, KubeObject } from '../../api/object.js';
import { apiVersionOf } from '../../api/object.js';
import type { JsonPath } from '../../api/selectors/json-path.js';
import { parseJsonPath, readJsonPath } from '../../api/selectors/json-path.js';
import { runYielding } from '../../util/turn.js';
import { WebhookClient } from '../admission/index.js';
import { SCALE, STATUS } from '../kinds/define.js';
import { errorsOf } from '../kinds/field.js';
import type { Cell, Column, Kind } from '../kinds/kind.js';
import { ALL_VERBS } from '../kinds/kind.js';
import { pruned, setCustomDefaults } from './custom-defaults.js';
import type { RuleTree } from './custom-rules.js';
import { checkRules, compileRules } from './custom-rules.js';
import { customSchema, schemaFrom } from './custom-schema.js';
import { validateCustom, validateScaled } from './custom-validation.js';
import type { Definition } from './definition.js';
import { webhookConversion } from './webhook-conversion.js';

const NAME_COLUMN: Column = {
  name: 'Name',
  type: 'string',
  format: 'name',
  description: 'Name, unique in its scope.',
};
const AGE_COLUMN: CustomResourceColumnDefinition = {
  name: 'Age',
  type: 'date',
  description: 'Time since the object was created.',
  jsonPath: '.metadata.creationTimestamp',
};
const COLUMN_TYPES: ReadonlySet<string> = new Set(['string', 'integer', 'number', 'boolean', 'date']);

/** Key prefix of the definition's objects, below /registry/. */
export function storageDirOf(definition: Definition): string {
  return `${definition.spec.group}/${definition.spec.names.plural}`;
}

/**
 * Kinds of all served versions, the preferred one first.
 * @param terminating no new objects can be created
 * @param webhooks calls the conversion webhook of a definition that has one
 */
export function customKinds(definition: Definition, terminating = false, webhooks = new WebhookClient()): Kind[] {
  const versions = definition.spec.versions.filter((version) => version.served);
  versions.sort((a, b) => compareVersions(a.name, b.name));
  const { strategy, webhook } = definition.spec.conversion ?? {};
  const convert = strategy === 'Webhook' && webhook ? { convert: webhookConversion(webhooks, webhook) } : {};
  return versions.map((version) => ({ ...customKind(definition, version, terminating), ...convert }));
}

function customKind(definition: Definition, version: CustomResourceDefinitionVersion, terminating: boolean): Kind {
  const { group, scope, versions } = definition.spec;
  // Serve the accepted names: a definition may ask for other names later and not get them.
  const { acceptedNames } = definition.status;
  const names = { ...definition.spec.names, ...(acceptedNames.kind && acceptedNames) };
  const { kind, plural, singular = kind.toLowerCase(), listKind, shortNames, categories } = names;
  const stored = versions.find((one) => one.storage) ?? version;
  const source = version.schema?.openAPIV3Schema;
  const schema = customSchema(source);
  const scale = version.subresources?.scale;
  const hasStatus = version.subresources?.status !== undefined;
  const subresources = [...(hasStatus ? [STATUS] : []), ...(scale === undefined ? [] : [SCALE])];
  const validator = (part: typeof source) => (object: KubeObject, old?: KubeObject) => [
    ...(part === undefined ? [] : validateCustom(part, object, old)),
    ...(scale ? errorsOf(object as JsonObject, (field) => validateScaled(field, scale), old as JsonObject) : []),
  ];
  let rules: Promise<RuleTree | undefined> | undefined;
  return {
    group,
    version: version.name,
    kind,
    plural,
    singular,
    ...(listKind && { listKind }),
    ...(shortNames && { shortNames }),
    ...(categories && { categories }),
    namespaced: scope === 'Namespaced',
    verbs: terminating ? ALL_VERBS.filter((verb) => verb !== 'create') : ALL_VERBS,
    schema,
    storageDir: storageDirOf(definition),
    storedApiVersion: apiVersionOf({ group, version: stored.name }),
    // Versions differ only in their schemas: leave out fields that this one does not know.
    fromStored: (object) => pruned(schema, object as JsonObject) as KubeObject,
    hasStatus,
    hasGeneration: true,
    ...(subresources.length > 0 && { subresources }),
    ...(scale && { scale: scalePaths(scale) }),
    allowUnconditionalUpdate: false,
    noStrategicPatch: true,
    setDefaults: (object) => setCustomDefaults(schema, object as JsonObject),
    validate: validator(source),
    validateStatusUpdate: validator({ properties: { status: source?.properties?.status ?? {} } }),
    checkRules: async (object, old, errors, warn) => {
      rules ??= runYielding(compileRules(schemaFrom(source ?? {}), true));
      const ruled = await rules;
      return ruled === undefined ? [] : checkRules(ruled, object as JsonObject, old as JsonObject | null, errors, warn);
    },
    ...deprecationOf(definition, version),
    warnings: warnOfFinalizers,
    ...selectableFields(version),
    ...columnsOf(version),
  };
}

function scalePaths(scale: CustomResourceSubresourceScale): NonNullable<Kind['scale']> {
  const dotless = (path: string): string => path.replace(/^\./, '');
  const { labelSelectorPath } = scale;
  const paths = { specReplicas: dotless(scale.specReplicasPath), statusReplicas: dotless(scale.statusReplicasPath) };
  if (!labelSelectorPath) return paths;
  return { ...paths, selector: textReader(labelSelectorPath) };
}

function deprecationOf(definition: Definition, version: CustomResourceDefinitionVersion): Pick<Kind, 'deprecation'> {
  if (version.deprecated !== true) return {};
  const { group, names } = definition.spec;
  return { deprecation: version.deprecationWarning ?? `${group}/${version.name} ${names.kind} is deprecated` };
}

/** Warns of new finalizers without a domain or a path. */
function warnOfFinalizers(object: KubeObject, old: KubeObject | null): string[] {
  const before = new Set(old?.metadata.finalizers);
  return (object.metadata.finalizers ?? [])
    .filter((name) => !before.has(name) && !name.includes('/') && checkFinalizer(name).length > 0)
    .map((name) => {
      const how = name.includes('.') ? 'finalizer name including a path (/)' : 'finalizer name';
      return `metadata.finalizers: ${JSON.stringify(name)}: prefer a domain-qualified ${how} to avoid accidental conflicts with other finalizer writers`;
    });
}

function selectableFields(version: CustomResourceDefinitionVersion): Pick<Kind, 'fieldSelectors'> {
  const readers: Record<string, (object: KubeObject) => string> = {};
  for (const { jsonPath } of version.selectableFields ?? []) {
    readers[jsonPath.replace(/^\./, '')] = textReader(jsonPath);
  }
  return { fieldSelectors: readers };
}

function textReader(jsonPath: string): (object: KubeObject) => string {
  const path = readablePath(jsonPath);
  return (object) => textOf(path && readJsonPath(path, object)[0]);
}

function textOf(value: JsonValue | undefined): string {
  if (value === undefined || value === null) return '';
  return typeof value === 'object' ? jsonText(value) : String(value);
}

function columnsOf(version: CustomResourceDefinitionVersion): Pick<Kind, 'columns' | 'cells'> {
  const given = version.additionalPrinterColumns ?? [];
  const more = given.length === 0 ? [AGE_COLUMN] : given;
  const columns = more.map(({ name, type, format, description, jsonPath, priority }): Column => {
    return {
      name,
      type: (COLUMN_TYPES.has(type) ? type : 'string') as Column['type'],
      ...(format === undefined ? {} : { format }),
      description: description ?? `Custom resource definition column (in JSONPath format): ${jsonPath}`,
      priority: priority ?? 0,
    };
  });
  const paths = more.map(({ jsonPath }) => readablePath(jsonPath));
  return {
    columns: [NAME_COLUMN, ...columns],
    cells: (object, now) => [
      object.metadata.name ?? '',
      ...columns.map(({ type }, i) => cell(type, paths[i], object, now)),
    ],
  };
}

/** Undefined for an invalid path, which a definition may have: its value is empty. */
function readablePath(text: string): JsonPath | undefined {
  try {
    return parseJsonPath(text);
  } catch {
    return undefined;
  }
}

function cell(type: Column['type'], path: JsonPath | undefined, object: KubeObject, now: number): Cell {
  const value = path === undefined ? undefined : readJsonPath(path, object)[0];
  if (value === undefined || value === null) return null;
  switch (type) {
    case 'integer':
      return typeof value === 'number' ? Math.trunc(value) : isNumeric(value) ? value : null;
    case 'number':
      return isNumeric(value) ? value : null;
    case 'boolean':
      return typeof value === 'boolean' ? value : null;
    case 'date':
      return typeof value === 'string' ? dateText(value, now) : null;
    default:
      return textOf(value);
  }
}

function dateText(time: string, now: number): string {
  return Number.isNaN(Date.parse(time)) ? '<invalid>' : ageSince(time, now);
}
