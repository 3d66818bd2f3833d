import type { KubeObject } from '../../../../src/kube/api/object.js';
import { imageOf, isActive, isAvailable, nameOf, titleOf } from '../objects.js';
import type { Rule } from './rule.js';
import { NOT_APPLICABLE, victimOf, wrongNames, wrongStatus } from './rule.js';

const POD_WRITES = { kind: 'Pod', actor: 'statefulset-controller', needsCalm: true };

const ordinalOf = (pod: KubeObject): number => Number(nameOf(pod).split('-')[1]);
const podNames = (set: KubeObject, length: number) => Array.from({ length }, (_, i) => `${nameOf(set)}-${i}`);

/** Returns the lowest ordinal that a rolling update replaces. */
function firstUpdated({ spec: { updateStrategy } }: KubeObject): number {
  return updateStrategy.type === 'OnDelete' ? Infinity : (updateStrategy.rollingUpdate?.partition ?? 0);
}

export const STATEFUL_SET_RULES: Rule[] = [
  {
    says: 'An ordered StatefulSet creates a pod only when all lower pods are available',
    upstream: 'statefulset: processReplica',
    ...POD_WRITES,
    onWrite({ before, object: pod }, history) {
      const set = history.controllerOf(pod);
      if (before !== undefined || set?.spec.podManagementPolicy !== 'OrderedReady') return NOT_APPLICABLE;
      const waiting = podNames(set, ordinalOf(pod)).find((name) => !isAvailable(history.named('Pod', name), set));
      return waiting && `Pod ${waiting} is not available`;
    },
  },
  {
    says: 'An ordered StatefulSet scales down from its highest pod, one pod at a time',
    upstream: 'statefulset: processCondemned',
    ...POD_WRITES,
    onWrite(write, history) {
      const pod = victimOf(write);
      const set = pod && history.controllerOf(pod);
      if (!pod || !isActive(pod) || set?.spec.podManagementPolicy !== 'OrderedReady') return NOT_APPLICABLE;
      if (history.viewsOf(set).some(({ spec }) => ordinalOf(pod) < spec.replicas)) return NOT_APPLICABLE;
      const higher = history.ownedBy(set, 'Pod').find((other) => ordinalOf(other) > ordinalOf(pod));
      return higher && `${titleOf(higher)} still exists`;
    },
  },
  {
    says: 'A StatefulSet replaces an available pod only above its partition, and while all other pods are available',
    upstream: 'statefulset: updateStatefulSetAfterInvariantEstablished',
    ...POD_WRITES,
    onWrite(write, history) {
      const pod = victimOf(write);
      const set = pod && history.controllerOf(pod);
      if (!pod || !set || !isAvailable(history.atRest(pod), set, history.restMs)) return NOT_APPLICABLE;
      const replicas = Math.min(...history.viewsOf(set).map(({ spec }) => spec.replicas));
      if (ordinalOf(pod) >= replicas) return NOT_APPLICABLE;
      if (ordinalOf(pod) < firstUpdated(set)) return `the update strategy protects ${titleOf(pod)}`;
      const down = podNames(set, replicas).filter((name) => !isAvailable(history.named('Pod', name), set));
      return down.length > 1 && `the pods ${down.join(', ')} are unavailable`;
    },
  },
  {
    says: 'A StatefulSet ends with a current pod for each ordinal, and with a true status',
    upstream: 'statefulset: updateStatefulSet and computeReplicaStatus',
    kind: 'StatefulSet',
    atEnd(set, history) {
      const { replicas } = set.spec;
      const pods = history.ownedBy(set, 'Pod').filter(isActive);
      const old = pods.filter((pod) => imageOf(pod) !== imageOf(set));
      const overdue = old.find((pod) => ordinalOf(pod) >= firstUpdated(set));
      if (overdue) return `${titleOf(overdue)} still has the image ${imageOf(overdue)}`;
      const { updateRevision } = set.status;
      const updated = pods.filter(({ metadata }) => metadata.labels?.['controller-revision-hash'] === updateRevision);
      return (
        wrongNames(`${titleOf(set)} has the pods`, pods.map(nameOf), podNames(set, replicas)) ||
        wrongStatus(set, {
          replicas,
          readyReplicas: replicas,
          availableReplicas: replicas,
          updatedReplicas: updated.length,
          observedGeneration: set.metadata.generation,
          ...(updated.length === replicas && { currentRevision: updateRevision }),
        })
      );
    },
  },
];
