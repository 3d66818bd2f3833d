import { isActive, isReady, ownersOf, titleOf } from '../objects.js';
import type { Rule } from './rule.js';
import { NOT_APPLICABLE, victimOf, wrongStatus } from './rule.js';

const POD_WRITES = { kind: 'Pod', actor: 'replicaset-controller', needsCalm: true };

export const REPLICA_SET_RULES: Rule[] = [
  {
    says: 'A ReplicaSet creates no pod above its replicas, and deletes none below them',
    upstream: 'replicaset: manageReplicas, which syncReplicaSet calls only after SatisfiedExpectations',
    ...POD_WRITES,
    onWrite(write, history) {
      const set = history.controllerOf(write.object);
      if (set === undefined || (write.before !== undefined && !victimOf(write))) return NOT_APPLICABLE;
      const sizes = history.viewsOf(set).map(({ spec }) => spec.replicas);
      const { length } = history.ownedBy(set, 'Pod').filter(isActive);
      const isWrong = write.before === undefined ? length > Math.max(...sizes) : length < Math.min(...sizes);
      return isWrong && `${titleOf(set)} has ${length} pods for ${set.spec.replicas} replicas`;
    },
  },
  {
    says: 'A ReplicaSet ends with its number of ready pods, and with a true status',
    upstream: 'replicaset: syncReplicaSet and calculateStatus',
    kind: 'ReplicaSet',
    atEnd(set, history) {
      const { replicas } = set.spec;
      const pods = history.ownedBy(set, 'Pod').filter(isActive);
      if (pods.length !== replicas || !pods.every(isReady))
        return `${titleOf(set)} has ${pods.length} pods for ${replicas} replicas`;
      if (set.status.conditions?.length > 0) return `${titleOf(set)} still reports a failure`;
      const observedGeneration = set.metadata.generation;
      return wrongStatus(set, { replicas, readyReplicas: replicas, availableReplicas: replicas, observedGeneration });
    },
  },
  {
    says: 'A ReplicaSet adopts the orphans that it selects, and releases the pods that it no longer selects',
    upstream: 'ClaimPods in controller_ref_manager.go',
    kind: 'ReplicaSet',
    atEnd(set, history) {
      const selector = Object.entries(set.spec.selector.matchLabels);
      const stray = history
        .all('Pod')
        .filter(isActive)
        .find((pod) => {
          const isSelected = selector.every(([label, value]) => pod.metadata.labels?.[label] === value);
          return isSelected ? ownersOf(pod).length === 0 : history.controllerOf(pod) === set;
        });
      return stray && `${titleOf(set)} has neither adopted nor released ${titleOf(stray)}`;
    },
  },
];
