/** Requests and limits of a whole pod. Source: Kubernetes pod resources, sidecar containers, pod overhead. */
import type { Container, ContainerStatus, Pod, PodSpec } from './api-types.js';
import type { KubeObject } from './object.js';
import type { Amounts } from './resource-amounts.js';
import { add, amountsOf, greatest, NONE, only } from './resource-amounts.js';

/** Whether `spec.resources` can have a resource for all containers together. */
export function isPodLevel(name: string): boolean {
  return name === 'cpu' || name === 'memory' || name.startsWith('hugepages-');
}

/**
 * Adds up the containers, which run together. Init containers run before them, one at a time beside the sidecars
 * started so far, so the larger of both phases counts.
 */
export function containersTotal(
  { containers, initContainers }: Partial<PodSpec>,
  part: 'requests' | 'limits',
  of = ({ resources }: Container): Amounts => amountsOf(resources?.[part]),
): Amounts {
  let running = NONE;
  for (const container of containers ?? []) running = add(running, of(container));
  let sidecars = NONE;
  let starting = NONE;
  for (const container of initContainers ?? []) {
    const own = of(container);
    if (container.restartPolicy === 'Always') {
      sidecars = add(sidecars, own);
      starting = greatest(starting, sidecars);
    } else {
      starting = greatest(starting, add(own, sidecars));
    }
  }
  return greatest(add(running, sidecars), starting);
}

/** Amounts without the overhead. The pod's own amount of a resource replaces the sum of its containers. */
export function podTotal(
  spec: Partial<PodSpec>,
  part: 'requests' | 'limits',
  of?: (container: Container) => Amounts,
): Amounts {
  const total = containersTotal(spec, part, of);
  const own = spec.resources?.[part];
  return own === undefined ? total : new Map([...total, ...only(amountsOf(own), isPodLevel)]);
}

/** @param of reads the requests of one container */
export function podRequests({ spec = {} }: KubeObject, of?: (container: Container) => Amounts): Amounts {
  return add(podTotal(spec, 'requests', of), amountsOf(spec.overhead));
}

/** @param of reads the limits of one container */
export function podLimits({ spec = {} }: KubeObject, of?: (container: Container) => Amounts): Amounts {
  const limits = podTotal(spec, 'limits', of);
  // Overhead counts only where there is a limit: it sets none itself.
  return only(add(limits, amountsOf(spec.overhead)), (name) => limits.has(name));
}

/**
 * Returns what a pod may occupy during a resize: the greatest of what it asks for, what its node has allocated, and
 * what its containers run with. A request that the node can never grant does not count.
 */
export function heldByPod(pod: Pod): { readonly requests: Amounts; readonly limits: Amounts } {
  const { conditions = [], containerStatuses = [], initContainerStatuses = [] } = pod.status ?? {};
  const isInfeasible = conditions.find(({ type }) => type === 'PodResizePending')?.reason === 'Infeasible';
  const statuses = [...containerStatuses, ...initContainerStatuses];
  const reading =
    (part: 'requests' | 'limits', reported: (status: ContainerStatus) => Record<string, string> | undefined) =>
    ({ name, resources }: Container): Amounts => {
      const status = statuses.find((one) => one.name === name);
      return amountsOf((status && reported(status)) ?? (isInfeasible ? undefined : resources?.[part]));
    };
  const allocated = reading('requests', (status) => status.allocatedResources);
  const running = reading('requests', (status) => status.resources?.requests ?? status.allocatedResources);
  const limiting = reading('limits', (status) => status.resources?.limits);
  const requests = greatest(podRequests(pod, running), podRequests(pod, allocated));
  const limits = podLimits(pod, limiting);
  if (isInfeasible) return { requests, limits };
  return { requests: greatest(podRequests(pod), requests), limits: greatest(podLimits(pod), limits) };
}
