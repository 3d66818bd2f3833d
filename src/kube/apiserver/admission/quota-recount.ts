/** Counts the usage of a quota's namespace from its objects. */

import type { ResourceName } from '../../api/api-error.js';
import type { KubeObject } from '../../api/object.js';
import type { Amounts } from '../../api/resource-amounts.js';
import { add, amountsOf, listOf, only, whole } from '../../api/resource-amounts.js';
import { inScope, kindCountedBy, usageOf } from './quota-usage.js';

export interface QuotaStatus {
  hard: Record<string, string>;
  used: Record<string, string>;
}

/** Returns the kinds whose objects the quota counts, each once. */
export function countedKinds(quota: KubeObject): ResourceName[] {
  const kinds = Object.keys(quota.spec?.hard ?? {}).map(kindCountedBy);
  return [...new Map(kinds.map((kind) => [`${kind.group}/${kind.plural}`, kind])).values()];
}

/** @param objects the objects of the quota's namespace, by the kinds that it counts */
export function recount(
  quota: KubeObject,
  objects: Iterable<readonly [kind: ResourceName, objects: readonly KubeObject[]]>,
  now: number,
): QuotaStatus {
  const hard = amountsOf(quota.spec?.hard);
  let used: Amounts = new Map([...hard.keys()].map((name) => [name, whole(0)]));
  for (const [kind, all] of objects) {
    for (const object of all) {
      if (!inScope(quota, kind, object)) continue;
      const usage = only(usageOf(kind, object, now), (name) => hard.has(name));
      used = add(used, usage);
    }
  }
  return { hard: listOf(hard), used: listOf(used) };
}

/** Whether the status has the usage for the current limits. */
export function isCounted({ spec, status }: KubeObject): boolean {
  const hard = amountsOf(spec?.hard);
  const known = amountsOf(status?.hard);
  if (known.size !== hard.size) return false;
  return [...hard].every(
    ([name, amount]) => known.get(name)?.nanos === amount.nanos && status?.used?.[name] !== undefined,
  );
}
