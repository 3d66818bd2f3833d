/** Rules of roles and the requests that they allow. Source: Kubernetes RBAC. */
import { trimEnd } from '../../../base/util/text/trim-end.js';
import type { PolicyRule } from '../../api/api-types.js';
import type { Attributes } from '../../api/request.js';

export const ALL = '*';

export function ruleAllows(rule: PolicyRule, asked: Attributes): boolean {
  if (!has(rule.verbs, asked.verb)) return false;
  if (!asked.isResource) return (rule.nonResourceURLs ?? []).some((pattern) => pathMatches(pattern, asked.path));
  return (
    has(rule.apiGroups, asked.group) &&
    resourceMatches(rule.resources, asked.resource, asked.subresource) &&
    nameMatches(rule.resourceNames, asked.name)
  );
}

function has(list: readonly string[] | undefined, wanted: string): boolean {
  return list !== undefined && (list.includes(wanted) || list.includes(ALL));
}

/** Matches `pods`, `pods/log`, `*` for all resources, and `*` with a subresource for that of any resource. */
function resourceMatches(list: readonly string[] | undefined, resource: string, subresource: string): boolean {
  if (list === undefined) return false;
  if (list.includes(ALL)) return true;
  if (subresource === '') return list.includes(resource);
  return list.includes(`${resource}/${subresource}`) || list.includes(`*/${subresource}`);
}

/** An empty list matches all names. Otherwise requests without a name (create, list) do not match. */
function nameMatches(list: readonly string[] | undefined, name: string): boolean {
  return list === undefined || list.length === 0 || list.includes(name);
}

export function pathMatches(pattern: string, path: string): boolean {
  if (pattern === ALL || pattern === path) return true;
  return pattern.endsWith(ALL) && path.startsWith(trimEnd(pattern, ALL));
}

/** Merges rules that differ only in their verbs. */
export function compact(rules: readonly PolicyRule[]): PolicyRule[] {
  const merged = new Map<string, PolicyRule>();
  for (const { verbs, ...rest } of rules) {
    const key = JSON.stringify(rest);
    const same = merged.get(key);
    if (same === undefined) merged.set(key, { ...rest, verbs: [...verbs] });
    else same.verbs.push(...verbs.filter((verb) => !same.verbs.includes(verb)));
  }
  return [...merged.values()];
}

/** Formats a rule for messages: `{APIGroups:[""], Resources:["secrets"], Verbs:["get"]}`. */
export function ruleText(rule: PolicyRule): string {
  const fields: readonly (readonly [string, readonly string[] | undefined])[] = [
    ['APIGroups', rule.apiGroups],
    ['Resources', rule.resources],
    ['NonResourceURLs', rule.nonResourceURLs],
    ['ResourceNames', rule.resourceNames],
    ['Verbs', rule.verbs],
  ];
  const texts = fields.flatMap(([name, list]) => ((list ?? []).length === 0 ? [] : [`${name}:${goList(list!)}`]));
  return `{${texts.join(', ')}}`;
}

/** Formats a list as Go's %q does: quoted, separated by spaces. */
export function goList(list: readonly string[]): string {
  return `[${list.map((text) => JSON.stringify(text)).join(' ')}]`;
}
