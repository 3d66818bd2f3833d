/**
 * Finds the permissions that a user would grant without holding them. Source: Kubernetes RBAC, privilege escalation
 * prevention.
 */
import type { PolicyRule } from '../../api/api-types.js';
import { ALL, pathMatches } from './rule.js';

/** Longest list of missing permissions in an error. */
const TOLD_MAX = 1000;
/** Limit for comparisons of one value with one rule, in total; this many take at most 100 ms. */
const COMPARISONS_MAX = 500_000;

export class TooManyRulesError extends Error {
  override readonly name = 'TooManyRulesError';
  constructor() {
    super('its rules are too many to be compared with those that the user holds; divide them among several roles');
  }
}

/** A rule that the user holds, indexed for many lookups. */
interface HeldRule {
  readonly verbs: ReadonlySet<string>;
  readonly apiGroups: ReadonlySet<string>;
  readonly resources: ReadonlySet<string>;
  readonly resourceNames: ReadonlySet<string>;
  readonly nonResourceURLs: readonly string[];
}

/** A list of a rule. Rules grant every combination of one value of each list. */
interface Axis {
  readonly field: keyof PolicyRule;
  /** Undefined stands for any name. */
  readonly values: readonly (string | undefined)[];
  readonly holds: (rule: HeldRule, value: string | undefined) => boolean;
}

/**
 * Returns the parts of `wanted` that no rule in `held` covers. Each part is one verb on one resource (and name) of one
 * group, or one verb on one path. Empty: a user with `held` may grant `wanted`.
 * @throws TooManyRulesError
 */
export function notCovered(held: readonly PolicyRule[], wanted: readonly PolicyRule[]): PolicyRule[] {
  const search = new Search();
  search.spend([...held, ...wanted].reduce((sum, rule) => sum + wordsOf(rule), 0));
  const rules = held.map(heldOf);
  for (const rule of wanted) {
    for (const axes of [resourceAxes(rule), pathAxes(rule)]) {
      // A rule with an empty list grants nothing.
      if (axes.every(({ values }) => values.length > 0)) search.look(axes, rules, []);
    }
  }
  return search.missing;
}

class Search {
  readonly missing: PolicyRule[] = [];
  #comparisons = 0;

  /** @throws TooManyRulesError */
  spend(comparisons: number): void {
    this.#comparisons += comparisons;
    if (this.#comparisons > COMPARISONS_MAX) throw new TooManyRulesError();
  }

  /**
   * Groups the values of a list that are covered by the same rules and follows each group once, instead of every
   * combination.
   * @param rules rules that cover all values chosen so far
   */
  look(axes: readonly Axis[], rules: readonly HeldRule[], chosen: readonly Axis['values'][]): void {
    if (this.missing.length >= TOLD_MAX) return;
    const axis = axes[chosen.length];
    if (rules.length === 0)
      return this.#reportMissing(axes, [...chosen, ...axes.slice(chosen.length).map((one) => one.values)]);
    if (axis === undefined) return;
    this.spend(axis.values.length * rules.length);
    const alike = new Map<string, { values: (string | undefined)[]; rules: HeldRule[] }>();
    for (const value of axis.values) {
      let key = '';
      for (let i = 0; i < rules.length; i++) if (axis.holds(rules[i]!, value)) key += `${i},`;
      const group = alike.get(key);
      if (group !== undefined) group.values.push(value);
      else alike.set(key, { values: [value], rules: rules.filter((rule) => axis.holds(rule, value)) });
    }
    for (const group of alike.values()) this.look(axes, group.rules, [...chosen, group.values]);
  }

  #reportMissing(axes: readonly Axis[], chosen: readonly Axis['values'][], part: Partial<PolicyRule> = {}): void {
    const [values, ...others] = chosen;
    if (values === undefined) return void this.missing.push(part as PolicyRule);
    const { field } = axes[axes.length - chosen.length]!;
    for (const value of values) {
      if (this.missing.length >= TOLD_MAX) return;
      this.#reportMissing(axes, others, value === undefined ? part : { ...part, [field]: [value] });
    }
  }
}

function wordsOf(rule: PolicyRule): number {
  return Object.values(rule).reduce((sum: number, list?: string[]) => sum + (list?.length ?? 0), 0);
}

function heldOf({ verbs, apiGroups, resources, resourceNames, nonResourceURLs }: PolicyRule): HeldRule {
  return {
    verbs: new Set(verbs),
    apiGroups: new Set(apiGroups),
    resources: new Set(resources),
    resourceNames: new Set(resourceNames),
    nonResourceURLs: nonResourceURLs ?? [],
  };
}

function resourceAxes({ verbs, apiGroups, resources, resourceNames = [] }: PolicyRule): Axis[] {
  const names = resourceNames.length === 0 ? [undefined] : resourceNames;
  return [
    { field: 'apiGroups', values: apiGroups ?? [], holds: (rule, group) => has(rule.apiGroups, group!) },
    { field: 'resources', values: resources ?? [], holds: (rule, resource) => hasResource(rule.resources, resource!) },
    { field: 'resourceNames', values: names, holds: (rule, name) => hasName(rule.resourceNames, name) },
    verbAxis(verbs),
  ];
}

function pathAxes({ verbs, nonResourceURLs }: PolicyRule): Axis[] {
  const holds = (rule: HeldRule, url?: string) => rule.nonResourceURLs.some((pattern) => pathMatches(pattern, url!));
  return [{ field: 'nonResourceURLs', values: nonResourceURLs ?? [], holds }, verbAxis(verbs)];
}

function verbAxis(verbs: readonly string[] | undefined): Axis {
  return { field: 'verbs', values: verbs ?? [], holds: (rule, verb) => has(rule.verbs, verb!) };
}

function has(held: ReadonlySet<string>, wanted: string): boolean {
  return held.has(wanted) || held.has(ALL);
}

function hasResource(held: ReadonlySet<string>, wanted: string): boolean {
  const slash = wanted.indexOf('/');
  return has(held, wanted) || (slash >= 0 && held.has(`*${wanted.slice(slash)}`));
}

function hasName(held: ReadonlySet<string>, wanted: string | undefined): boolean {
  return held.size === 0 || (wanted !== undefined && held.has(wanted));
}
