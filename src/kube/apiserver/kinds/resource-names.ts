/** Names of resources: which are valid without a domain, and where. */
import { checkQualifiedName } from '../../api/names.js';

const OF_CONTAINERS = ['cpu', 'ephemeral-storage', 'memory'];
const OF_QUOTAS = [
  ...['cpu', 'ephemeral-storage', 'memory', 'pods'],
  ...['requests.cpu', 'requests.ephemeral-storage', 'requests.memory', 'requests.storage'],
  ...['limits.cpu', 'limits.ephemeral-storage', 'limits.memory'],
  ...['configmaps', 'persistentvolumeclaims', 'replicationcontrollers', 'resourcequotas', 'secrets'],
  ...['services', 'services.loadbalancers', 'services.nodeports'],
];
const STANDARD = new Set([...OF_QUOTAS, 'storage']);

export function isHugePages(name: string): boolean {
  return name.startsWith('hugepages-');
}

export function isNative(name: string): boolean {
  return !name.includes('/') || name.includes('kubernetes.io/');
}

/** Extended resources come in whole units and cannot be overcommitted. */
export function isExtended(name: string): boolean {
  return !isNative(name) && !name.startsWith('requests.') && checkQualifiedName(`requests.${name}`).length === 0;
}

/** Checks common to all resource names. */
export function checkResourceName(name: string): string[] {
  const wrong = checkQualifiedName(name);
  if (wrong.length > 0) return wrong;
  if (name.includes('/') || STANDARD.has(name) || /^(requests\.)?hugepages-/.test(name)) return [];
  return ['must be a standard resource type or fully qualified'];
}

export function checkContainerResourceName(name: string): string[] {
  const errors = checkResourceName(name);
  if (!isNative(name) && !isExtended(name)) return [...errors, "doesn't follow extended resource name standard"];
  if (name.includes('/') || OF_CONTAINERS.includes(name) || isHugePages(name)) return errors;
  return [...errors, 'must be a standard resource for containers'];
}

export function checkQuotaResourceName(name: string): string[] {
  const errors = checkResourceName(name);
  if (name.includes('/') || OF_QUOTAS.includes(name) || /^(requests\.)?hugepages-/.test(name)) return errors;
  return [...errors, 'must be a standard resource for quota'];
}
