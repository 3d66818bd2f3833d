/** User names and groups of service accounts. */
import { checkDnsLabel, checkDnsSubdomain } from '../../api/names.js';

const PREFIX = 'system:serviceaccount:';

export interface ServiceAccountName {
  readonly namespace: string;
  readonly name: string;
}

export function serviceAccountUsername({ namespace, name }: ServiceAccountName): string {
  return `${PREFIX}${namespace}:${name}`;
}

/** Returns null if the user is not a service account, or if no account can have such a name. */
export function serviceAccountOf(username: string): ServiceAccountName | null {
  if (!username.startsWith(PREFIX)) return null;
  const [namespace = '', name = '', ...more] = username.slice(PREFIX.length).split(':');
  const isOne = more.length === 0 && checkDnsLabel(namespace).length === 0 && checkDnsSubdomain(name).length === 0;
  return isOne ? { namespace, name } : null;
}

export function serviceAccountGroups(namespace: string): string[] {
  return ['system:serviceaccounts', `system:serviceaccounts:${namespace}`];
}
