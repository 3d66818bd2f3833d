/** Reads webhook configurations and selects the webhooks for a request. */

import { forbidden, notFound } from '../../api/api-error.js';
import type { MutatingWebhook, NamedRuleWithOperations } from '../../api/api-types.js';
import { Failure } from '../../api/cel/index.js';
import type { KubeObject } from '../../api/object.js';
import { labelSelectorOf, matchesLabels } from '../../api/selectors/label-selector.js';
import type { Kind, Kinds, ObjectReader } from '../kinds/kind.js';
import type { AdmissionRequest } from '../rest/admission.js';
import { equivalents } from './equivalent.js';
import type { ExpressionTools } from './expressions.js';
import { conditionsHold, valuesFor } from './expressions.js';

export const REGISTRATION_GROUP = 'admissionregistration.k8s.io';

/** Webhook of either kind. Only a mutating one has a reinvocationPolicy. */
export type Webhook = MutatingWebhook;

/** Lists the webhooks of all configurations of one kind, ordered by the configuration's name. */
export async function webhooksOf(objects: ObjectReader, plural: string): Promise<Webhook[]> {
  const configurations = await objects.list(REGISTRATION_GROUP, plural, '');
  const name = ({ metadata }: KubeObject) => metadata.name ?? '';
  const sorted = configurations.sort((a, b) => (name(a) < name(b) ? -1 : 1));
  return sorted.flatMap((configuration) => (configuration.webhooks ?? []) as Webhook[]);
}

/** Exempts webhook configurations: a webhook that refuses everything could not be removed otherwise. */
export function isExempt({ kind }: AdmissionRequest): boolean {
  return kind.group === REGISTRATION_GROUP;
}

/** Requests that a webhook or policy is for. Only rules of policies name objects. */
export interface Scope extends Pick<Webhook, 'namespaceSelector' | 'objectSelector'> {
  readonly rules?: readonly NamedRuleWithOperations[];
  readonly matchPolicy?: string | undefined;
}

/**
 * Returns the version of the kind that the webhook receives. Null if the webhook does not apply.
 * @throws ApiError 404 if a namespaceSelector applies and the namespace does not exist, 403 if its conditions fail
 */
export async function matchesRequest(
  hook: Webhook,
  request: AdmissionRequest,
  tools: ExpressionTools,
  kinds: Kinds,
): Promise<Kind | null> {
  const kind = await versionFor(hook, request, tools.objects, kinds);
  const { matchConditions = [], failurePolicy } = hook;
  if (kind === null || matchConditions.length === 0) return kind;
  const holds = await conditionsHold(matchConditions, failurePolicy, await valuesFor(request, kind, tools));
  if (holds instanceof Failure) throw forbidden(request.kind, request.name, holds.message);
  return holds ? kind : null;
}

/**
 * Returns the request's own version of the kind or, with matchPolicy Equivalent, another one that the rules match. Null
 * if the request is out of scope.
 * @throws ApiError 404 if a namespaceSelector applies and the namespace does not exist
 */
export async function versionFor(
  scope: Scope,
  request: AdmissionRequest,
  objects: ObjectReader,
  kinds: Kinds,
): Promise<Kind | null> {
  const matches = (kind: Kind) => (scope.rules ?? []).some((rule) => ruleMatches(rule, request, kind));
  let kind: Kind | undefined = request.kind;
  if (!matches(kind)) kind = scope.matchPolicy === 'Exact' ? undefined : equivalents(kinds, kind).find(matches);
  if (kind === undefined || !objectMatches(scope, request)) return null;
  return (await namespaceMatches(scope, request, objects)) ? kind : null;
}

function ruleMatches(
  rule: NamedRuleWithOperations,
  { operation, subresource, name }: AdmissionRequest,
  kind: Kind,
): boolean {
  const has = (list: readonly string[] | undefined, wanted: string) => list?.includes('*') || list?.includes(wanted);
  if (!has(rule.operations, operation) || !has(rule.apiGroups, kind.group)) return false;
  if (!has(rule.apiVersions, kind.version)) return false;
  if (rule.scope === 'Namespaced' && !kind.namespaced) return false;
  if (rule.scope === 'Cluster' && kind.namespaced) return false;
  if (rule.resourceNames?.length && !rule.resourceNames.includes(name)) return false;
  return (rule.resources ?? []).some((pattern) => {
    const [resource = '', sub = ''] = pattern.split('/');
    return (resource === '*' || resource === kind.plural) && (sub === '*' || sub === subresource);
  });
}

/** Matches the object before or after the change, so that removing a label does not avoid the webhook. */
function objectMatches({ objectSelector }: Scope, { object, oldObject }: AdmissionRequest): boolean {
  const selector = labelSelectorOf(objectSelector ?? {});
  if (selector.requirements.length === 0 && selector.nothing !== true) return true;
  return [object, oldObject].some((o) => o !== null && matchesLabels(selector, o.metadata?.labels));
}

async function namespaceMatches(
  { namespaceSelector }: Scope,
  request: AdmissionRequest,
  objects: ObjectReader,
): Promise<boolean> {
  const selector = labelSelectorOf(namespaceSelector ?? {});
  if (selector.requirements.length === 0 && selector.nothing !== true) return true;
  const { kind, namespace, object, oldObject } = request;
  if (kind.group === '' && kind.plural === 'namespaces') {
    return matchesLabels(selector, (object ?? oldObject)?.metadata.labels);
  }
  if (!kind.namespaced || namespace === '') return true;
  const found = await objects.get('', 'namespaces', '', namespace);
  if (found === null) throw notFound({ group: '', plural: 'namespaces' }, namespace);
  return matchesLabels(selector, found.metadata.labels);
}
