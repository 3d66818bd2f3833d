/** Requests and limits of a whole pod. Source: Kubernetes pod resources, sidecar containers, pod overhead. */
import type { Container } from '../../api/api-types.js';
import type { KubeObject } from '../../api/object.js';
import { containersOf, initContainersOf } from './pod.js';
import type { Amounts } from './resource-amounts.js';
import { add, amountsOf, greatest, NONE } from './resource-amounts.js';

/**
 * Adds up the containers, which run together. Init containers run before them, one at a time beside the sidecars
 * started so far, so the larger of both phases counts.
 */
function total(pod: KubeObject, of: (container: Container) => Amounts): Amounts {
  let running = NONE;
  for (const container of containersOf(pod)) running = add(running, of(container));
  let sidecars = NONE;
  let starting = NONE;
  for (const container of initContainersOf(pod)) {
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

/** @param of reads the requests of one container */
export function podRequests(
  pod: KubeObject,
  of = ({ resources }: Container): Amounts => amountsOf(resources?.requests),
): Amounts {
  return add(total(pod, of), amountsOf(pod.spec?.overhead));
}

export function podLimits(pod: KubeObject): Amounts {
  const limits = total(pod, ({ resources }) => amountsOf(resources?.limits));
  const overhead = amountsOf(pod.spec?.overhead);
  // Overhead counts only where there is a limit: it sets none itself.
  return new Map([...add(limits, overhead)].filter(([name]) => limits.has(name)));
}
