/**
 * Applies the LimitRanges of a namespace: sets default requests and limits, and refuses amounts outside of the range.
 */

import { forbidden } from '../../api/api-error.js';
import type { Container, LimitRangeItem } from '../../api/api-types.js';
import type { KubeObject } from '../../api/object.js';
import { podTotal } from '../../api/pod-resources.js';
import type { Amounts } from '../../api/resource-amounts.js';
import { amountsOf } from '../../api/resource-amounts.js';
import type { ObjectReader } from '../kinds/kind.js';
import type { AdmissionPlugin } from '../rest/admission.js';
import { aboveRatio, outOfRange } from './limit-check.js';
import { containersOf, initContainersOf, isPod } from './pod.js';

type Resources = Record<string, string>;

const ANNOTATION = 'kubernetes.io/limit-ranger';
/** Longest time for which the store is not asked again about a namespace without LimitRanges, in ms. */
const EMPTY_MS = 30_000;

/** @param now returns the time in ms */
export function limitRanger(cached: ObjectReader, live: ObjectReader, now: () => number = Date.now) {
  /** Namespaces in which the store had no LimitRange. They are all forgotten at `forgetAt`. */
  const empty = new Set<string>();
  let forgetAt = 0;
  return {
    name: 'LimitRanger',
    async admit(request) {
      const { object: pod, operation } = request;
      // Defaults apply only on create: a resize keeps the values that it omits.
      if (!isPod(request) || operation !== 'CREATE' || pod === null) return;
      for (const item of await itemsIn(request.namespace)) if (item.type === 'Container') fill(pod, item);
    },
    async validate(request) {
      const { kind, object, operation, namespace, subresource, name } = request;
      if (object === null || kind.group !== '' || !['', 'resize'].includes(subresource)) return;
      // A claim may be older than the range, and its finalizers must still be removable.
      if (request.oldObject?.metadata.deletionTimestamp !== undefined) return;
      const check = kind.plural === 'pods' ? checkPod : kind.plural === 'persistentvolumeclaims' ? checkClaim : null;
      const mayChange = check === checkClaim || subresource === 'resize';
      if (check === null || !(operation === 'CREATE' || (operation === 'UPDATE' && mayChange))) return;
      const wrong = (await itemsIn(namespace)).flatMap((item) => check(object, item));
      if (wrong.length === 0) return;
      const distinct = [...new Set(wrong)];
      throw forbidden(kind, name, distinct.length === 1 ? distinct[0]! : `[${distinct.join(', ')}]`);
    },
  } satisfies AdmissionPlugin;

  async function itemsIn(namespace: string): Promise<LimitRangeItem[]> {
    return (await rangesIn(namespace)).flatMap((range) => (range.spec?.limits ?? []) as LimitRangeItem[]);
  }

  /** The first pod of a namespace often follows its LimitRange at once, so an empty cache is checked with the store. */
  async function rangesIn(namespace: string): Promise<KubeObject[]> {
    if (now() >= forgetAt) {
      empty.clear();
      forgetAt = now() + EMPTY_MS;
    }
    const known = await cached.list('', 'limitranges', namespace);
    if (known.length > 0 || empty.has(namespace)) return known;
    const stored = await live.list('', 'limitranges', namespace);
    if (stored.length === 0) empty.add(namespace);
    return stored;
  }
}

/** Sets defaults, and lists them in an annotation, since the user did not choose them. */
function fill(pod: KubeObject, { default: limits = {}, defaultRequest: requests = {} }: LimitRangeItem): void {
  const notes: string[] = [];
  const each = (containers: readonly Container[], called: string) => {
    for (const container of containers) {
      const resources = (container.resources ??= {});
      const filled: readonly (readonly [string, string[]])[] = [
        ['request', fillList(resources, 'requests', requests)],
        ['limit', fillList(resources, 'limits', limits)],
      ];
      for (const [what, names] of filled) {
        if (names.length > 0) notes.push(`${names.join(', ')} ${what} for ${called} ${container.name}`);
      }
    }
  };
  each(containersOf(pod), 'container');
  each(initContainersOf(pod), 'init container');
  if (notes.length === 0) return;
  pod.metadata.annotations = {
    ...pod.metadata.annotations,
    [ANNOTATION]: `LimitRanger plugin set: ${notes.join('; ')}`,
  };
}

function fillList(resources: NonNullable<Container['resources']>, field: 'requests' | 'limits', given: Resources) {
  const names = Object.keys(given).filter((name) => resources[field]?.[name] === undefined);
  if (names.length === 0) return [];
  const more = Object.fromEntries(names.map((name) => [name, given[name]!]));
  resources[field] = { ...resources[field], ...more };
  return names.sort();
}

function checkPod(pod: KubeObject, item: LimitRangeItem): string[] {
  if (item.type === 'Pod') return checkUsage(item, podTotal(pod.spec, 'requests'), podTotal(pod.spec, 'limits'));
  if (item.type !== 'Container') return [];
  return [...containersOf(pod), ...initContainersOf(pod)].flatMap(({ resources }) =>
    checkUsage(item, amountsOf(resources?.requests), amountsOf(resources?.limits)),
  );
}

function checkUsage(item: LimitRangeItem, requests: Amounts, limits: Amounts): string[] {
  const { type } = item;
  return [
    ...each(item.min, (resource, enforced) =>
      outOfRange({ type, resource, enforced }, 'minimum', { request: requests, limit: limits }),
    ),
    ...each(item.max, (resource, enforced) =>
      outOfRange({ type, resource, enforced }, 'maximum', { limit: limits, request: requests }),
    ),
    ...each(item.maxLimitRequestRatio, (resource, enforced) =>
      aboveRatio({ type, resource, enforced }, requests, limits),
    ),
  ];
}

function checkClaim(claim: KubeObject, item: LimitRangeItem): string[] {
  const { type } = item;
  if (type !== 'PersistentVolumeClaim') return [];
  const request = amountsOf(claim.spec?.resources?.requests);
  return [
    ...each(item.min, (resource, enforced) => outOfRange({ type, resource, enforced }, 'minimum', { request })),
    ...each(item.max, (resource, enforced) => outOfRange({ type, resource, enforced }, 'maximum', { request })),
  ];
}

function each(
  bounds: Resources | undefined,
  check: (resource: string, enforced: ReturnType<Amounts['get']> & object) => string | null,
): string[] {
  const wrong: string[] = [];
  for (const [resource, enforced] of [...amountsOf(bounds)].sort(([a], [b]) => (a < b ? -1 : 1))) {
    const text = check(resource, enforced);
    if (text !== null) wrong.push(text);
  }
  return wrong;
}
