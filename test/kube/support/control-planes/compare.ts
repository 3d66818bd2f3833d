/** Brings the objects of two control planes into a form in which only what their controllers decided can differ. */
import { isDeepStrictEqual } from 'node:util';
import type { Loose } from '../../../../src/kube/api/object.js';

/** Members whose values each plane chooses by itself. */
const CHOSEN =
  /^(uid|resourceVersion|managedFields|creationTimestamp|last\w+Time|startTime|completionTime|timeAdded|clusterIPs?|endpoints\.kubernetes\.io\/last-change-trigger-time)$/;
/** The same, where it counts that the member is there. */
const MASKED = /^(deletionTimestamp|(batch\.kubernetes\.io\/)?controller-uid)$/;
/** Names of the workloads in scenarios, and the hashes and random parts that their children add. */
const GENERATED = /\b(web|db|agent|batch(?:-\d|-\d{8})?|kube-api-access)(-[b-z2-9]{5}\b|-[b-z2-9]{6,10}\b)+/g;
/** The reasons of the scheduler that count the nodes of other scenarios. */
const OTHER_NODES =
  /\d+ node\(s\) (didn't match Pod's node affinity\/selector|had untolerated taint[^,.]*|were unschedulable)/;

function plain(value: Loose, key = ''): Loose {
  if (MASKED.test(key) || /[-/]hash$/.test(key)) return '<set>';
  if (typeof value === 'string') return value.replace(GENERATED, '$1-*');
  if (typeof value !== 'object' || value === null) return value ?? undefined;
  if (Array.isArray(value)) {
    const items = value.map((item) => plain(item));
    if (key === 'conditions' && items.length > 0) return Object.fromEntries(items.map((item) => [item.type, item]));
    return items.length === 0 ? undefined : items.sort(byText);
  }
  const members = Object.keys(value)
    .sort()
    .filter((name) => !CHOSEN.test(name))
    .map((name) => [name, plain(value[name], name)])
    .filter(([, member]) => member !== undefined);
  return members.length === 0 ? undefined : Object.fromEntries(members);
}

function byText(a: Loose, b: Loose): number {
  return JSON.stringify(a) < JSON.stringify(b) ? -1 : 1;
}

/** Reduces the message of a pod that fits nowhere to its reasons, as far as they are about the scenario's nodes. */
function reasonsIn(message: string): string {
  const [reasons = ''] = message.replace(/^0\/\d+ nodes are available: /, '').split(/\.( |$)/);
  return reasons
    .split(', ')
    .filter((reason) => !OTHER_NODES.test(reason))
    .join(', ');
}

/** Returns the objects by their names. Objects with a generated name share it. */
export function comparable(kind: string, objects: readonly Loose[]): Record<string, Loose[]> {
  const byName: Record<string, Loose[]> = {};
  for (const { apiVersion: _, kind: __, ...object } of objects) {
    const { name, generateName } = object.metadata;
    // The generation of a slice counts the writes that it took.
    if (kind === 'EndpointSlice') Object.assign(object.metadata, { name: generateName, generation: 1 });
    // The manual lists these two as not written.
    delete object.status?.terminatingReplicas;
    if (kind === 'PersistentVolumeClaim') {
      object.status.conditions = object.status.conditions?.filter(({ type }: Loose) => type !== 'Unused');
    }
    // Only Keel gives nodes a range of addresses here, and only Kubernetes an annotation for the caches of kubelets.
    const each = plain(kind === 'Node' ? { metadata: { name }, taints: object.spec.taints } : object);
    const scheduled = each.status?.conditions?.PodScheduled;
    if (scheduled?.message) scheduled.message = reasonsIn(scheduled.message);
    // These two depend on how often a controller has looked at the object.
    const { DisruptionTarget: disrupted, Progressing: progressing } = each.status?.conditions ?? {};
    if (disrupted?.observedGeneration) disrupted.observedGeneration = '<set>';
    if (progressing?.status === 'True' && progressing.reason !== 'NewReplicaSetAvailable') {
      Object.assign(progressing, { reason: '<under way>', message: '' });
    }
    // Keel says in its own words what to do with a volume that it cannot reclaim.
    if (kind === 'PersistentVolume') delete each.status?.message;
    byName[each.metadata.name] = [...(byName[each.metadata.name] ?? []), each].sort(byText);
  }
  return byName;
}

/** "is A, not B" means that Keel has A. */
export function* differences(theirs: Loose, ours: Loose, path: string): Generator<string> {
  if (isDeepStrictEqual(theirs, ours)) return;
  const shown = (value: Loose): string => JSON.stringify(value)?.slice(0, 300) ?? 'absent';
  if (typeof theirs !== 'object' || typeof ours !== 'object') {
    return yield `${path} is ${shown(ours)}, not ${shown(theirs)}`;
  }
  for (const key of new Set([...Object.keys(theirs), ...Object.keys(ours)])) {
    yield* differences(theirs[key], ours[key], `${path}.${key}`);
  }
}
