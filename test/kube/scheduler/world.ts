import type { Node, Pod } from '../../../src/kube/api/api-types.js';
import type { Gvr, Informer } from '../../../src/kube/kit/index.js';
import { SchedulerCache } from '../../../src/kube/scheduler/cache.js';
import { placePod } from '../../../src/kube/scheduler/placement.js';
import { podInfo } from '../../../src/kube/scheduler/pod-info.js';

export function node(name: string, more: { labels?: object; spec?: object; status?: object } = {}): Node {
  return {
    apiVersion: 'v1',
    kind: 'Node',
    metadata: { name, labels: { 'kubernetes.io/hostname': name, ...more.labels } },
    spec: { ...more.spec },
    status: { allocatable: { cpu: '4', memory: '8Gi', pods: '110' }, ...more.status } as unknown as Node['status'],
  };
}

export function pod(
  name: string,
  more: { spec?: object; labels?: Record<string, string>; cpu?: string; memory?: string; status?: object } = {},
): Pod {
  const requests = {
    ...(more.cpu === undefined ? {} : { cpu: more.cpu }),
    ...(more.memory === undefined ? {} : { memory: more.memory }),
  };
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name, namespace: 'default', uid: name, labels: more.labels ?? {} },
    spec: { containers: [{ name: 'c', image: 'x', resources: { requests } }], ...more.spec },
    status: { ...more.status },
  };
}

/** @param placed pods by node */
export function viewOf(
  nodes: readonly Node[],
  placed: Readonly<Record<string, readonly Pod[]>> = {},
  /** Other objects, by `plural/name`. */
  objects: Readonly<Record<string, object>> = {},
): SchedulerCache {
  const of = ({ plural }: Gvr) =>
    ({
      get: (_, name) => objects[`${plural}/${name}`],
      list: () =>
        Object.keys(objects)
          .filter((key) => key.startsWith(`${plural}/`))
          .map((key) => objects[key]),
    }) as Informer;
  const view = new SchedulerCache({ of });
  for (const one of nodes) view.setNode(one);
  for (const [at, pods] of Object.entries(placed)) for (const one of pods) view.place(podInfo(one), at, false);
  return view;
}

export function decide(one: Pod, view: SchedulerCache) {
  return placePod(podInfo(one), view, () => 0.5);
}

/** The node; or the reasons, as `2 why`, sorted. */
export function outcome(one: Pod, view: SchedulerCache): string | string[] {
  const decision = decide(one, view);
  if ('node' in decision) return decision.node;
  return decision.reason !== '' ? [decision.reason] : [...decision.reasons].map(([why, n]) => `${n} ${why}`).sort();
}
