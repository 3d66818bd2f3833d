/** Status of a ReplicaSet. */
import type {
  Pod,
  ReplicaSet,
  ReplicaSetCondition,
  ReplicaSetStatus,
  ReplicationController,
} from '../../api/api-types.js';
import { labelSelectorOfMap, matchesLabels } from '../../api/selectors/label-selector.js';
import { timeText } from '../../api/time-text.js';
import { isAvailable, isReady } from '../pods.js';

export type Failure = Pick<ReplicaSetCondition, 'reason' | 'message'>;

/** @param pods active pods of the set */
export function replicaStatus(
  set: ReplicaSet | ReplicationController,
  pods: readonly Pod[],
  failure: Failure | null,
  now: number,
): ReplicaSetStatus {
  const template: Record<string, string> = set.spec.template?.metadata?.labels ?? {};
  const full = labelSelectorOfMap(template);
  const { conditions: old = [] } = set.status;
  const known = old.find(({ type }) => type === 'ReplicaFailure');
  const conditions = old.filter((condition) => condition !== known);
  // Keep the first failure until all is well.
  if (failure !== null) {
    conditions.push(known ?? { type: 'ReplicaFailure', status: 'True', lastTransitionTime: timeText(now), ...failure });
  }
  return {
    replicas: pods.length,
    fullyLabeledReplicas: pods.filter((pod) => matchesLabels(full, pod.metadata.labels)).length,
    readyReplicas: pods.filter(isReady).length,
    availableReplicas: pods.filter((pod) => isAvailable(pod, set.spec.minReadySeconds, now)).length,
    observedGeneration: set.metadata.generation ?? 0,
    ...(conditions.length === 0 ? {} : { conditions }),
  };
}
