/** The resources that a node has granted to a pod. They differ from the pod's spec while a resize waits for room. */

import type { Container, Pod, ResourceRequirements } from '../../api/api-types.js';
import { podRequests } from '../../api/pod-resources.js';

export const RESIZE_PENDING = 'PodResizePending';

/** Whether the pod asks for more of any resource than it did before. */
export function hasGrown(pod: Pod, before: Pod): boolean {
  const had = podRequests(before);
  return [...podRequests(pod)].some(([name, { nanos }]) => nanos > (had.get(name)?.nanos ?? 0n));
}

/** Returns the pod with the resources of an earlier version of it. */
export function sizedAs(pod: Pod, { spec }: Pod): Pod {
  const sized = withResources(pod, [...(spec.initContainers ?? []), ...spec.containers]);
  return spec.resources === undefined ? sized : { ...sized, spec: { ...sized.spec, resources: spec.resources } };
}

/** Returns the pod with the resources that an earlier kubelet has reported for it. */
export function sizedAsReported(pod: Pod): Pod {
  const { initContainerStatuses = [], containerStatuses = [] } = pod.status;
  return withResources(pod, [...initContainerStatuses, ...containerStatuses]);
}

function withResources(pod: Pod, sizes: readonly { name: string; resources?: ResourceRequirements }[]): Pod {
  const byName = new Map(sizes.map(({ name, resources }) => [name, resources]));
  const sized = (one: Container): Container => ({ ...one, resources: byName.get(one.name) ?? one.resources });
  const { containers, initContainers } = pod.spec;
  const inits = initContainers && { initContainers: initContainers.map(sized) };
  return { ...pod, spec: { ...pod.spec, containers: containers.map(sized), ...inits } };
}
