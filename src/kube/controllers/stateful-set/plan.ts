/** Plans the next steps of a StatefulSet as values. Uses neither client nor clock (Kubernetes StatefulSet). */
import type { Pod, StatefulSet } from '../../api/api-types.js';
import { isActive, isAvailable, isFinished, isRunningAndReady, isTerminating, podPhase } from '../pods.js';
import { REVISION_HASH } from '../revisions/history.js';
import { ordinalOf, startOf } from './identity.js';

export type Step =
  | { readonly do: 'create'; readonly ordinal: number; readonly revision: 'current' | 'update' }
  | { readonly do: 'delete'; readonly pod: Pod }
  /** Deletes a pod that has ended. A later sync creates it again. */
  | { readonly do: 'replace'; readonly pod: Pod }
  | { readonly do: 'mend'; readonly pod: Pod; readonly scaledDown: boolean };

export interface PlanInput {
  readonly set: StatefulSet;
  /** All pods of the set, in any state. */
  readonly pods: readonly Pod[];
  /** Names of the two revisions. */
  readonly current: string;
  readonly update: string;
  readonly now: number;
}

/** Most pods that one sync creates; their events start the next. */
const BURST = 500;

/** Returns the steps of this sync, in order. The next sync sees their effect. */
export function plan(input: PlanInput): Step[] {
  const { set, pods, now } = input;
  const steps: Step[] = [];
  if (isTerminating(set)) return steps;
  const monotonic = set.spec.podManagementPolicy !== 'Parallel';
  const start = startOf(set);
  const count = set.spec.replicas ?? 0;
  const numbered = new Map(pods.map((pod) => [ordinalOf(set, pod), pod]));
  numbered.delete(-1);
  // `count` may be two billion: look only at the pods that exist, and at the first that are missing.
  const ordinals = [...numbered.keys()].filter((ordinal) => ordinal >= start && ordinal < start + count);
  for (let ordinal = start, left = BURST; ordinal < start + count && left > 0; ordinal++) {
    if (numbered.has(ordinal)) continue;
    ordinals.push(ordinal);
    left--;
  }
  const kept = ordinals.sort((a, b) => a - b).map((ordinal) => numbered.get(ordinal));
  const condemned = [...numbered]
    .filter(([ordinal]) => ordinal < start || ordinal >= start + count)
    .sort(([a], [b]) => b - a)
    .map(([, pod]) => pod);
  const available = (pod: Pod) =>
    isRunningAndReady(pod) && !isTerminating(pod) && isAvailable(pod, set.spec.minReadySeconds, now);
  const existing = kept.filter((pod) => pod !== undefined);
  const firstUnavailable = [...existing, ...[...condemned].reverse()].find((pod) => !available(pod));

  for (const [i, pod] of kept.entries()) {
    if (pod === undefined) {
      steps.push({ do: 'create', ordinal: ordinals[i]!, revision: revisionFor(input, ordinals[i]!) });
      if (monotonic) return steps;
      continue;
    }
    if (isFinished(pod)) {
      // The new pod needs the same name, so it has to wait for the deletion.
      if (!isTerminating(pod)) steps.push({ do: 'replace', pod });
      if (monotonic) return steps;
      continue;
    }
    if (isTerminating(pod)) {
      if (monotonic) return steps;
      continue;
    }
    steps.push({ do: 'mend', pod, scaledDown: false });
    if (monotonic && !available(pod)) return steps;
  }
  for (const pod of condemned) steps.push({ do: 'mend', pod, scaledDown: true });
  for (const pod of condemned) {
    if (isTerminating(pod)) {
      if (monotonic) return steps;
      continue;
    }
    // An unavailable pod blocks the deletion of others, but the first unavailable one may be deleted itself.
    if (monotonic && !available(pod) && pod !== firstUnavailable) return steps;
    steps.push({ do: 'delete', pod });
    if (monotonic) return steps;
  }
  if (set.spec.updateStrategy?.type === 'OnDelete') return steps;
  const partition = set.spec.updateStrategy?.rollingUpdate?.partition ?? 0;
  const outdated = existing
    .filter((pod) => ordinalOf(set, pod) >= start + partition && isActive(pod) && !isOf(pod, input.update))
    .reverse();
  // Replacing an unavailable pod costs nothing. An available one may go only while all others are available.
  const isWhole = existing.length === count && existing.every(available);
  const replaced = isWhole ? outdated.slice(0, 1) : outdated.filter((pod) => !available(pod));
  for (const pod of replaced) steps.push({ do: 'delete', pod });
  return steps;
}

/** Returns the revision for a new pod: below the partition it is still the current one. */
function revisionFor({ set, pods, current, update }: PlanInput, ordinal: number): 'current' | 'update' {
  const strategy = set.spec.updateStrategy;
  if (strategy?.type === 'OnDelete' || current === update) return 'update';
  // Only an ordered update keeps its old pods at the lowest ordinals.
  const notReached = set.spec.podManagementPolicy === 'Parallel' ? 0 : pods.filter((pod) => isOf(pod, current)).length;
  const bound = strategy?.rollingUpdate?.partition ?? notReached;
  return ordinal < startOf(set) + bound ? 'current' : 'update';
}

function isOf(pod: Pod, revision: string): boolean {
  return !isTerminating(pod) && pod.metadata.labels?.[REVISION_HASH] === revision;
}

/** Computes the status from the pods as they were before the steps. */
export function setStatus({ set, pods, current, update, now }: PlanInput, collisions: number | undefined) {
  const mine = pods.filter((pod) => podPhase(pod) !== '' && !isFinished(pod));
  const status = {
    observedGeneration: set.metadata.generation ?? 0,
    replicas: mine.length,
    readyReplicas: mine.filter((pod) => isRunningAndReady(pod)).length,
    availableReplicas: mine.filter((pod) => isRunningAndReady(pod) && isAvailable(pod, set.spec.minReadySeconds, now))
      .length,
    currentReplicas: mine.filter((pod) => isOf(pod, current)).length,
    updatedReplicas: mine.filter((pod) => isOf(pod, update)).length,
    currentRevision: current,
    updateRevision: update,
    collisionCount: collisions ?? 0,
  };
  // The rollout is complete: the update revision becomes the current one.
  const { replicas, readyReplicas, updatedReplicas } = status;
  const over = updatedReplicas === replicas && readyReplicas === replicas;
  return over && replicas === (set.spec.replicas ?? 0)
    ? { ...status, currentReplicas: updatedReplicas, currentRevision: update }
    : status;
}
