/** Lookup of messages in all type tables. */
import { assert } from '../../../base/util/assert.js';
import type { Message } from './line.js';
import { parseLine } from './line.js';
import { TABLES } from './tables.js';

interface TypeGroup {
  /** API group; empty for core. */
  readonly group: string;
  readonly version: string;
  /** Prefix of schema names in OpenAPI: `io.k8s.api.core.v1`. */
  readonly openapi: string;
}

/** API groups whose name is not that of their table and `.k8s.io`. */
const API_GROUPS: Readonly<Record<string, string>> = {
  core: '',
  apps: 'apps',
  batch: 'batch',
  autoscaling: 'autoscaling',
  policy: 'policy',
  rbac: 'rbac.authorization.k8s.io',
  flowcontrol: 'flowcontrol.apiserver.k8s.io',
};
/** Go modules of types that are not in `k8s.io/api`. */
const MODULES: Readonly<Record<string, string>> = {
  meta: 'apimachinery',
  metrics: 'metrics',
  apiextensions: 'apiextensions-apiserver',
  apiregistration: 'kube-aggregator',
};

function typeGroup(table: string): TypeGroup {
  const [name = '', version = ''] = table.split('.');
  const module = MODULES[name];
  return {
    group: API_GROUPS[name] ?? `${name}.k8s.io`,
    version,
    openapi: module === undefined ? `io.k8s.api.${table}` : `io.k8s.${module}.pkg.apis.${table}`,
  };
}

/** Keyed by the table's name: `core.v1`. */
const groups = new Map<string, TypeGroup>();
/** Names of tables by apiVersion: `apps/v1`. */
const byApiVersion = new Map<string, string>();

/** Lines of all tables by reference. A line is parsed on first use. */
const lines = new Map<string, string>();
const messages = new Map<string, Message>();

for (const [name, table] of Object.entries(TABLES)) {
  const group = typeGroup(name);
  groups.set(name, group);
  byApiVersion.set(`${group.group}/${group.version}`, name);
  for (const line of table.split('\n')) if (line !== '') lines.set(`${name}/${/^\w+/.exec(line)?.[0]}`, line);
}

const SUFFIX = 'List';

/**
 * @param ref `core.v1/Pod`. `core.v1/PodList` is derived from it.
 * @returns undefined if the tables do not have the message
 */
export function findMessage(ref: string): Message | undefined {
  const known = messages.get(ref);
  if (known !== undefined) return known;
  const group = ref.slice(0, ref.indexOf('/'));
  const line = lines.get(ref);
  const message = line === undefined ? listOf(ref, group) : parseLine(line, group);
  if (message !== undefined) messages.set(ref, message);
  return message;
}

function listOf(ref: string, group: string): Message | undefined {
  const item = ref.slice(0, -SUFFIX.length);
  if (!ref.endsWith(SUFFIX) || !isTopLevel(item)) return undefined;
  const name = item.slice(item.indexOf('/') + 1);
  return parseLine(`${name}${SUFFIX} = 1 metadata meta.v1/ListMeta; 2 items ${name}*!`, group);
}

/** Messages with metadata that are no objects of their own. */
const TEMPLATES: ReadonlySet<string> = new Set([
  'core.v1/PodTemplateSpec',
  'core.v1/PersistentVolumeClaimTemplate',
  'batch.v1/JobTemplateSpec',
  'resource.v1/ResourceClaimTemplateSpec',
]);
/** Objects without metadata. */
const BARE: ReadonlySet<string> = new Set([
  'meta.v1/DeleteOptions',
  'meta.v1/Status',
  'admission.v1/AdmissionReview',
  'apiextensions.v1/ConversionReview',
]);

/** Whether the message is an object, with apiVersion and kind. */
export function isTopLevel(ref: string): boolean {
  if (BARE.has(ref)) return true;
  if (TEMPLATES.has(ref)) return false;
  const type = findMessage(ref)?.fields.find((field) => field.name === 'metadata')?.type;
  return type?.of === 'message' && (type.ref === 'meta.v1/ObjectMeta' || type.ref === 'meta.v1/ListMeta');
}

/** Returns `apps.v1/Deployment` for apps, v1 and Deployment; undefined if there is no such message. */
export function refOf(group: string, version: string, kind: string): string | undefined {
  // DeleteOptions and Status exist in every group.
  if (kind === 'DeleteOptions' || kind === 'Status') return `meta.v1/${kind}`;
  const found = byApiVersion.get(`${group}/${version}`);
  const ref = found === undefined ? undefined : `${found}/${kind}`;
  return ref !== undefined && findMessage(ref) !== undefined && isTopLevel(ref) ? ref : undefined;
}

/** @param ref `core.v1/Pod` */
export function groupOf(ref: string): TypeGroup {
  const group = groups.get(ref.slice(0, ref.indexOf('/')));
  assert(group !== undefined, () => `no type table for ${ref}`);
  return group;
}

/** References of all messages with a line in the tables. */
export function allRefs(): readonly string[] {
  return [...lines.keys()];
}
