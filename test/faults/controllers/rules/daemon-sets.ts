import type { KubeObject } from '../../../../src/kube/api/object.js';
import type { History } from '../history.js';
import { imageOf, isActive, isAvailable, nameOf, nodeOf, titleOf } from '../objects.js';
import type { Rule } from './rule.js';
import { NOT_APPLICABLE, victimOf, wrongNames, wrongStatus } from './rule.js';

const POD_WRITES = { kind: 'Pod', actor: 'daemonset-controller', needsCalm: true };

export function eligibleNodes(history: History): string[] {
  return history
    .all('Node')
    .filter(({ metadata, spec }) => metadata.labels?.pool === 'main' && !spec?.taints?.length)
    .map(nameOf);
}

export const DAEMON_SET_RULES: Rule[] = [
  {
    says: 'A DaemonSet creates no second pod on a node, except of a new revision under maxSurge',
    upstream: 'daemon: podsShouldBeOnNode, which syncDaemonSet reaches only after SatisfiedExpectations',
    ...POD_WRITES,
    onWrite({ before, object: pod }, history) {
      const set = history.controllerOf(pod);
      if (before !== undefined || set === undefined) return NOT_APPLICABLE;
      const surges = set.spec.updateStrategy.rollingUpdate?.maxSurge > 0;
      const revisionOf = ({ metadata }: KubeObject) => metadata.labels?.['controller-revision-hash'];
      const others = history.ownedBy(set, 'Pod').filter((other) => other !== pod && isActive(other));
      const twin = others.find(
        (other) => nodeOf(other) === nodeOf(pod) && (!surges || revisionOf(other) === revisionOf(pod)),
      );
      return twin && `${nodeOf(pod)} has ${titleOf(twin)} already`;
    },
  },
  {
    says: "A DaemonSet takes a node's available pod away only within maxUnavailable",
    upstream: 'daemon: rollingUpdate',
    ...POD_WRITES,
    onWrite(write, history) {
      const pod = victimOf(write);
      const set = pod && history.controllerOf(pod);
      if (!pod || !set || !isAvailable(history.atRest(pod), set, history.restMs)) return NOT_APPLICABLE;
      const pods = history.ownedBy(set, 'Pod');
      // Of two pods on a node, Kubernetes keeps the older one, whether or not that is available.
      const isOlder = (other: KubeObject) => other.metadata.creationTimestamp! <= pod.metadata.creationTimestamp!;
      if (pods.some((other) => other !== write.after && nodeOf(other) === nodeOf(pod) && isOlder(other)))
        return NOT_APPLICABLE;
      const served = pods.filter((other) => isAvailable(other, set)).map(nodeOf);
      const down = eligibleNodes(history).filter((node) => !served.includes(node));
      const allowed = set.spec.updateStrategy.rollingUpdate?.maxUnavailable ?? 0;
      return down.includes(nodeOf(pod)) && down.length > allowed && `no pod is available on ${down.join(', ')}`;
    },
  },
  {
    says: 'A DaemonSet ends with one current pod on each eligible node, and with a true status',
    upstream: 'daemon: manage and updateDaemonSetStatus',
    kind: 'DaemonSet',
    atEnd(set, history) {
      const pods = history.ownedBy(set, 'Pod');
      const rolls = set.spec.updateStrategy.type === 'RollingUpdate';
      const overdue = pods.find((pod) => !isActive(pod) || (rolls && imageOf(pod) !== imageOf(set)));
      if (overdue) return `${titleOf(overdue)} has not been replaced`;
      const { length } = pods;
      return (
        wrongNames(`${titleOf(set)} has pods on`, pods.map(nodeOf), eligibleNodes(history)) ||
        wrongStatus(set, {
          desiredNumberScheduled: length,
          currentNumberScheduled: length,
          numberReady: length,
          numberAvailable: length,
          numberUnavailable: 0,
          numberMisscheduled: 0,
          observedGeneration: set.metadata.generation,
          ...(rolls && { updatedNumberScheduled: length }),
        })
      );
    },
  },
];
