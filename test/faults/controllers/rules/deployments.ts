import type { KubeObject } from '../../../../src/kube/api/object.js';
import type { History, Write } from '../history.js';
import { hasEnded, holds, imageOf, isAvailable, isOwnedBy, sum, titleOf } from '../objects.js';
import type { Rule } from './rule.js';
import { NOT_APPLICABLE, wrongStatus } from './rule.js';

const SET_WRITES = { kind: 'ReplicaSet', actor: 'deployment-controller', needsCalm: true };

/** Describes a write that resizes a ReplicaSet for a rollout. Kubernetes keeps no limit while it scales a Deployment instead. */
function rolloutStep({ before, after }: Write, history: History, strategy: string) {
  const deployment = after && history.controllerOf(after);
  if (after === undefined || deployment === undefined || deployment.spec.strategy.type !== strategy) return undefined;
  const { replicas } = deployment.spec;
  const sets = history.ownedBy(deployment, 'ReplicaSet');
  const hasOtherSize = ({ spec, metadata }: KubeObject) =>
    spec.replicas > 0 && metadata.annotations?.['deployment.kubernetes.io/desired-replicas'] !== String(replicas);
  if (history.viewsOf(deployment).some(({ spec }) => spec.paused || spec.replicas !== replicas)) return undefined;
  if (sets.flatMap((set) => history.viewsOf(set)).some(hasOtherSize)) return undefined;
  return { deployment, sets, growth: after.spec.replicas - (before?.spec.replicas ?? 0) };
}

/** The controller knows pods only by the status of their set. After a rejected write, that can be too high even at rest. */
function wasOverstated(set: KubeObject, history: History): boolean {
  const known = history.atRest(set);
  const pods = history.allAtRest().filter((pod) => isOwnedBy(pod, set) && isAvailable(pod, set, history.restMs));
  return known !== undefined && known.status.availableReplicas > Math.min(known.spec.replicas, pods.length);
}

function limit({ spec }: KubeObject, field: string, round: (pods: number) => number): number {
  const value = spec.strategy.rollingUpdate[field];
  return typeof value === 'number' ? value : round((Number.parseInt(value, 10) * spec.replicas) / 100);
}

export const DEPLOYMENT_RULES: Rule[] = [
  {
    says: 'A rollout gives up no available pod below its minimum',
    upstream: 'deployment: reconcileOldReplicaSets and cleanupUnhealthyReplicas',
    ...SET_WRITES,
    onWrite(write, history) {
      const step = rolloutStep(write, history, 'RollingUpdate');
      if (step === undefined || step.growth >= 0) return NOT_APPLICABLE;
      const { deployment, sets } = step;
      const available = (set: KubeObject) => history.ownedBy(set, 'Pod').filter((pod) => isAvailable(pod, set)).length;
      const kept = (set: KubeObject) => Math.min(set.spec.replicas, available(set));
      if (sets.some((set) => wasOverstated(set, history))) return NOT_APPLICABLE;
      const losesPod =
        write.object.spec.replicas < Math.min(available(write.object), write.object.status.availableReplicas ?? 0);
      const minimum = deployment.spec.replicas - limit(deployment, 'maxUnavailable', Math.floor);
      const left = sum(sets.map(kept));
      return losesPod && left < minimum && `${titleOf(deployment)} keeps ${left} available pods, and needs ${minimum}`;
    },
  },
  {
    says: 'A rollout asks for no more pods than maxSurge allows',
    upstream: 'deployment/util: NewRSNewReplicas',
    ...SET_WRITES,
    onWrite(write, history) {
      const step = rolloutStep(write, history, 'RollingUpdate');
      if (step === undefined || step.growth <= 0) return NOT_APPLICABLE;
      const total = sum(step.sets.map(({ spec }) => spec.replicas));
      const maximum = step.deployment.spec.replicas + limit(step.deployment, 'maxSurge', Math.ceil);
      return total > maximum && `${titleOf(step.deployment)} asks for ${total} pods, and may have ${maximum}`;
    },
  },
  {
    says: 'The strategy Recreate asks for no new pod while an old pod runs',
    upstream: 'deployment: rolloutRecreate and oldPodsRunning',
    ...SET_WRITES,
    onWrite(write, history) {
      const step = rolloutStep(write, history, 'Recreate');
      if (step === undefined || step.growth <= 0) return NOT_APPLICABLE;
      const oldPods = step.sets.filter((set) => set !== write.object).flatMap((set) => history.ownedBy(set, 'Pod'));
      const running = oldPods.find((pod) => !hasEnded(pod) && history.atRest(pod));
      return running && `${titleOf(running)} still runs`;
    },
  },
  {
    says: 'A Deployment ends with all replicas in one current ReplicaSet, a bounded history and a true status',
    upstream: 'deployment: syncDeployment, cleanupDeployment and calculateStatus',
    kind: 'Deployment',
    atEnd(deployment, history) {
      const { replicas, revisionHistoryLimit } = deployment.spec;
      const sets = history.ownedBy(deployment, 'ReplicaSet');
      const isComplete = sets.some((set) => imageOf(set) === imageOf(deployment) && set.spec.replicas === replicas);
      if (
        !isComplete ||
        sum(sets.map(({ spec }) => spec.replicas)) !== replicas ||
        sets.length > revisionHistoryLimit + 1
      ) {
        return `${titleOf(deployment)} has the sets ${sets.map((set) => `${set.spec.replicas} x ${imageOf(set)}`).join(', ')}`;
      }
      const lacking = ['Available', 'Progressing'].find((type) => !holds(deployment, type));
      if (lacking) return `${titleOf(deployment)} is not ${lacking}`;
      const counts = { replicas, updatedReplicas: replicas, readyReplicas: replicas, availableReplicas: replicas };
      return wrongStatus(deployment, {
        ...counts,
        unavailableReplicas: 0,
        observedGeneration: deployment.metadata.generation,
      });
    },
  },
];
