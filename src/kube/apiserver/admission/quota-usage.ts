/** Computes the usage of an object, and the quotas that apply to it. Source: Kubernetes resource quotas. */

import type { ResourceName } from '../../api/api-error.js';
import type {
  Pod,
  PodAffinityTerm,
  ResourceClaimSpec,
  ScopedResourceSelectorRequirement,
  WeightedPodAffinityTerm,
} from '../../api/api-types.js';
import { secondsToMs } from '../../api/encoding/whole-json.js';
import type { KubeObject } from '../../api/object.js';
import { qualifiedResource } from '../../api/object.js';
import { heldByPod } from '../../api/pod-resources.js';
import type { Quantity } from '../../api/quantity.js';
import { parseQuantity } from '../../api/quantity.js';
import type { Amounts } from '../../api/resource-amounts.js';
import { add, amountsOf, greatest, NONE, whole } from '../../api/resource-amounts.js';
import { qosClassOf } from '../kinds/core/pod/qos-class.js';
import { containersOf, initContainersOf } from './pod.js';

const ONE = whole(1);
/** Kinds counted under their plain names as well as `count/<name>`. */
const PLAIN_COUNTS = [
  'configmaps',
  'persistentvolumeclaims',
  'replicationcontrollers',
  'resourcequotas',
  'secrets',
  'services',
];
const COMPUTE = ['cpu', 'memory', 'ephemeral-storage'];
const CLASS_SUFFIX = '.storageclass.storage.k8s.io/';
const DEVICES_SUFFIX = '.deviceclass.resource.k8s.io/devices';
const DEVICE_CLAIMS: ResourceName = { group: 'resource.k8s.io', plural: 'resourceclaims' };
/** Most devices that one claim can get. */
const DEVICES_MAX = 32;

/**
 * Returns the usage of one object. A pod that has ended counts only for `count/pods`.
 * @param now ms since the epoch
 */
export function usageOf(kind: ResourceName, object: KubeObject, now: number): Amounts {
  const usage = new Map<string, Quantity>([[`count/${qualifiedResource(kind.group, kind.plural)}`, ONE]]);
  if (kind.group === DEVICE_CLAIMS.group && kind.plural === DEVICE_CLAIMS.plural) {
    return add(usage, devicesOf(object.spec));
  }
  if (kind.group !== '') return usage;
  if (PLAIN_COUNTS.includes(kind.plural)) usage.set(kind.plural, ONE);
  if (kind.plural === 'pods' && !hasEnded(object, now)) addPod(usage, object);
  if (kind.plural === 'services') addService(usage, object);
  if (kind.plural === 'persistentvolumeclaims') addClaim(usage, object);
  return usage;
}

/** Returns the kind whose objects a quota counts for this resource. */
export function kindCountedBy(resource: string): ResourceName {
  const core = (plural: string) => ({ group: '', plural });
  if (resource.startsWith('count/')) {
    const [plural = '', ...group] = resource.slice('count/'.length).split('.');
    return { group: group.join('.'), plural };
  }
  if (PLAIN_COUNTS.includes(resource)) return core(resource);
  if (resource.endsWith(DEVICES_SUFFIX)) return DEVICE_CLAIMS;
  if (resource.startsWith('services.')) return core('services');
  if (resource === 'requests.storage' || resource.includes(CLASS_SUFFIX)) return core('persistentvolumeclaims');
  return core('pods');
}

function addPod(usage: Map<string, Quantity>, pod: KubeObject): void {
  usage.set('pods', ONE);
  const { requests, limits } = heldByPod(pod as Pod);
  for (const [name, amount] of requests) {
    if (COMPUTE.includes(name) || name.startsWith('hugepages-')) usage.set(name, amount);
    usage.set(`requests.${name}`, amount);
  }
  for (const [name, amount] of limits) usage.set(`limits.${name}`, amount);
}

/** Nobody confirms the end of a pod on a lost node, so a pod also counts as ended a grace period after it was due to. */
function hasEnded({ metadata, status }: KubeObject, now: number): boolean {
  if (status?.phase === 'Succeeded' || status?.phase === 'Failed') return true;
  const { deletionTimestamp, deletionGracePeriodSeconds: grace } = metadata;
  if (deletionTimestamp === undefined || grace === undefined) return false;
  return now > Date.parse(deletionTimestamp) + secondsToMs(grace);
}

function addService(usage: Map<string, Quantity>, { spec }: KubeObject): void {
  const ports: { nodePort?: number }[] = spec?.ports ?? [];
  const balanced = spec?.type === 'LoadBalancer';
  if (balanced) usage.set('services.loadbalancers', ONE);
  const allocates = balanced && spec.allocateLoadBalancerNodePorts !== false;
  const nodePorts =
    spec?.type === 'NodePort' || allocates ? ports.length : balanced ? ports.filter((port) => port.nodePort).length : 0;
  if (nodePorts > 0) usage.set('services.nodeports', whole(nodePorts));
}

function addClaim(usage: Map<string, Quantity>, { spec, metadata, status }: KubeObject): void {
  const className: string | undefined =
    metadata.annotations?.['volume.beta.kubernetes.io/storage-class'] ?? spec?.storageClassName;
  const storage = spec?.resources?.requests?.storage;
  if (className) usage.set(`${className}${CLASS_SUFFIX}persistentvolumeclaims`, ONE);
  if (storage === undefined) return;
  // A request can be lowered again while the volume is growing to the size that was allocated.
  const amount = greatest(amountsOf({ storage }), amountsOf(status?.allocatedResources)).get('storage')!;
  usage.set('requests.storage', amount);
  if (className) usage.set(`${className}${CLASS_SUFFIX}requests.storage`, amount);
}

/** Devices by class that a claim may get at most: of alternatives, the largest counts. */
function devicesOf({ devices }: ResourceClaimSpec): Amounts {
  let total = NONE;
  for (const { exactly, firstAvailable = [] } of devices.requests ?? []) {
    const wishes = (exactly ? [exactly] : firstAvailable).map(
      ({ deviceClassName, count = DEVICES_MAX }): Amounts =>
        new Map([[deviceClassName + DEVICES_SUFFIX, parseQuantity(String(count))]]),
    );
    total = add(total, wishes.reduce(greatest, NONE));
  }
  return total;
}

/** Names of the VolumeAttributesClasses that a claim has or asks for. */
export function attributesClassesOf({ spec, status }: KubeObject): string[] {
  return [
    spec?.volumeAttributesClassName,
    status?.currentVolumeAttributesClassName,
    status?.modifyVolumeStatus?.targetVolumeAttributesClassName,
  ].filter(Boolean);
}

/** Whether the quota applies to this object. Quotas with scopes count only pods and claims of volumes. */
export function inScope(quota: KubeObject, kind: ResourceName, object: KubeObject): boolean {
  const requirements: ScopedResourceSelectorRequirement[] = [
    ...((quota.spec?.scopes ?? []) as string[]).map((scopeName) => ({ scopeName, operator: 'Exists' })),
    ...((quota.spec?.scopeSelector?.matchExpressions ?? []) as ScopedResourceSelectorRequirement[]),
  ];
  if (requirements.length === 0) return true;
  if (kind.group === '' && kind.plural === 'persistentvolumeclaims') {
    const names = attributesClassesOf(object);
    return requirements.every(
      ({ scopeName, operator, values = [] }) =>
        scopeName === 'VolumeAttributesClass' &&
        (names.length > 0 ? names : ['']).some((name) => classMatches(name, operator, values)),
    );
  }
  if (kind.group !== '' || kind.plural !== 'pods') return false;
  return requirements.every((requirement) => podInScope(object, requirement));
}

function podInScope(pod: KubeObject, { scopeName, operator, values = [] }: ScopedResourceSelectorRequirement): boolean {
  const deadline = pod.spec?.activeDeadlineSeconds;
  switch (scopeName) {
    case 'Terminating':
      return typeof deadline === 'number' && deadline >= 0;
    case 'NotTerminating':
      return typeof deadline !== 'number';
    case 'BestEffort':
      return isBestEffort(pod);
    case 'NotBestEffort':
      return !isBestEffort(pod);
    case 'CrossNamespacePodAffinity':
      return reachesOtherNamespaces(pod);
    case 'PriorityClass':
      return classMatches(pod.spec?.priorityClassName ?? '', operator, values);
    default:
      return false;
  }
}

function classMatches(name: string, operator: string, values: readonly string[]): boolean {
  switch (operator) {
    case 'In':
      return values.includes(name);
    case 'NotIn':
      return !values.includes(name);
    case 'DoesNotExist':
      return name === '';
    default:
      return name !== '';
  }
}

function isBestEffort(pod: KubeObject): boolean {
  return qosClassOf(pod.spec ?? {}) === 'BestEffort';
}

function reachesOtherNamespaces(pod: KubeObject): boolean {
  const { podAffinity, podAntiAffinity } = pod.spec?.affinity ?? {};
  return [podAffinity, podAntiAffinity].some((affinity) => {
    const hard: PodAffinityTerm[] = affinity?.requiredDuringSchedulingIgnoredDuringExecution ?? [];
    const soft: WeightedPodAffinityTerm[] = affinity?.preferredDuringSchedulingIgnoredDuringExecution ?? [];
    return [...hard, ...soft.map((weighted) => weighted.podAffinityTerm)].some(
      ({ namespaces, namespaceSelector }) => (namespaces ?? []).length > 0 || namespaceSelector != null,
    );
  });
}

/**
 * Lists the compute resources that the quota limits and some container does not specify: such a quota requires them.
 * @returns sorted texts: `requests.cpu for: a,b`
 */
export function unspecified(pod: KubeObject, limited: Iterable<string>): string[] {
  // Amounts of the whole pod stand for those of its containers.
  if (pod.spec?.resources?.requests || pod.spec?.resources?.limits) return [];
  const containers = [...containersOf(pod), ...initContainersOf(pod)];
  return [...limited].sort().flatMap((name) => {
    const [field, resource] = splitResourceName(name);
    const silent = containers.filter(({ resources }) => field !== null && resources?.[field]?.[resource] === undefined);
    const names = silent.map((container) => container.name).sort();
    return names.length === 0 ? [] : [`${name} for: ${names.join(',')}`];
  });
}

function splitResourceName(name: string): ['requests' | 'limits' | null, string] {
  if (name === 'cpu' || name === 'memory') return ['requests', name];
  const [, field, resource] = /^(requests|limits)\.(cpu|memory)$/.exec(name) ?? [];
  return field === undefined ? [null, ''] : [field as 'requests' | 'limits', resource!];
}
