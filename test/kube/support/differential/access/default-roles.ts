/** The default roles and bindings of a server, as lines that each grant one thing. */
import type { Loose } from '../../../../../src/kube/api/object.js';
import type { Client } from '../servers.js';

/** By `Kind namespace/name`: `verbs | resource.group name` for a role, and `role | subject` for a binding. */
export type DefaultRoles = Record<string, string[]>;

export async function readDefaultRoles(server: Client): Promise<DefaultRoles> {
  const all: DefaultRoles = {};
  for (const kind of ['ClusterRole', 'Role', 'ClusterRoleBinding', 'RoleBinding']) {
    const path = `/apis/rbac.authorization.k8s.io/v1/${kind.toLowerCase()}s`;
    const { body } = await server.call('GET', `${path}?labelSelector=kubernetes.io/bootstrapping`);
    for (const object of body.items) {
      const verbs = new Map<string, Set<string>>();
      for (const [verb, what] of grantsOf(object)) verbs.set(what, (verbs.get(what) ?? new Set<string>()).add(verb));
      const { namespace = '', name } = object.metadata;
      all[`${kind} ${namespace}/${name}`] = [...verbs]
        .map(([what, set]) => `${[...set].sort().join(' ')} | ${what}`)
        .sort();
    }
  }
  return all;
}

function* grantsOf({ metadata, rules, aggregationRule, roleRef, subjects }: Loose): Generator<[string, string]> {
  for (const { kind, namespace = '', name } of subjects ?? []) yield [roleRef.name, `${kind}:${namespace}/${name}`];
  for (const label of Object.keys(metadata.labels)) if (label.includes('/aggregate-to-')) yield ['label', label];
  for (const selector of aggregationRule?.clusterRoleSelectors ?? []) yield ['select', JSON.stringify(selector)];
  for (const { verbs, nonResourceURLs = [], apiGroups = [], resources = [], resourceNames = [''] } of rules ?? []) {
    const targets: string[] = [...nonResourceURLs];
    for (const group of apiGroups) {
      for (const resource of resources)
        for (const name of resourceNames) targets.push(`${resource}${group && `.${group}`} ${name}`.trim());
    }
    for (const verb of verbs) for (const target of targets) yield [verb, target];
  }
}

/** @returns `Kind namespace/name verb target` for each grant that `others` lacks */
export function grantsBeyond(roles: DefaultRoles, others: DefaultRoles): string[] {
  const flat = (lines: readonly string[] = []) =>
    lines.flatMap((line) => {
      const [verbs = '', target] = line.split(' | ');
      return verbs.split(' ').map((verb) => `${verb} ${target}`);
    });
  return Object.entries(roles).flatMap(([role, lines]) => {
    const held = new Set(flat(others[role]));
    const isHeld = (grant: string) => held.has(grant) || held.has(grant.split(' ', 2).join(' '));
    return flat(lines)
      .filter((grant) => !isHeld(grant))
      .map((grant) => `${role} ${grant}`);
  });
}
