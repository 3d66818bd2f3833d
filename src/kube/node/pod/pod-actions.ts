/** Decides a pod's next steps from its spec and its containers' states. Pure. Source: the kubelet's computePodActions. */
import type { Container, Pod } from '../../api/api-types.js';
import type { ContainerRole } from '../runtime/runtime.js';

export interface ContainerFacts {
  readonly role: ContainerRole;
  readonly spec: Container;
  /** The container runs or is being started. */
  readonly isActive: boolean;
  /** The container runs, and has passed its postStart hook and its startup probe. */
  readonly started: boolean;
  /** The container has run in the pod's present sandbox. */
  readonly hasBegun: boolean;
  /** The container runs another image than its spec names. */
  readonly isOutdated: boolean;
  /** The container was told to stop for a new image, and no start has been tried since. */
  readonly isReplaced: boolean;
  /** A failed probe has stopped the container, so its run counts as failed with any exit code. */
  readonly hasFailedProbe: boolean;
  /** Exit code of the last run. Undefined while the container is active, and before its first run. */
  readonly exitCode: number | undefined;
}

/** Containers start only while the sandbox is `open`. A pod is `ending` during its grace period, and `overdue` after it. */
export type PodStage = 'closed' | 'open' | 'ending' | 'overdue';

export interface PodActions<C> {
  /** Containers to start, each when its back-off is over. */
  readonly start: readonly C[];
  /** Containers to stop for a new image. */
  readonly replace: readonly C[];
  /** Containers to stop for good. */
  readonly stop: readonly C[];
  /** Containers that will not be started any more, and so must not be shown as waiting. */
  readonly giveUp: readonly C[];
  /** Init containers and sidecars that the main containers still wait for. */
  readonly awaited: readonly C[];
  /** Phase in which the pod ends, or null while it has work left. */
  readonly result: 'Succeeded' | 'Failed' | null;
}

/** @param containers in the order of the spec */
export function podActions<C extends ContainerFacts>(
  pod: Pod,
  stage: PodStage,
  containers: readonly C[],
): PodActions<C> {
  const isEnding = stage === 'ending' || stage === 'overdue';
  const isDone = (one: C): boolean => one.exitCode !== undefined && (isEnding || !restarts(pod, one));
  const inits = containers.filter(({ role }) => role === 'init' || role === 'sidecar');
  const mains = containers.filter(({ role }) => role === 'main');
  const ephemerals = containers.filter(({ role }) => role === 'ephemeral');

  const passed = mains.some((one) => one.hasBegun) ? inits.length : countPassed(inits);
  const sidecars = inits.slice(0, passed).filter(({ role }) => role === 'sidecar');
  const awaited = inits.slice(passed);
  const next = awaited.length > 0 ? awaited.slice(0, 1) : mains;
  const result = resultOf(inits, mains, isDone);
  const due = stage === 'open' && result === null ? [...sidecars, ...next, ...ephemerals] : [];

  // A deleted pod needs a final phase, even if its containers never ran.
  const isCancelled = pod.metadata.deletionTimestamp !== undefined && !containers.some((one) => one.isActive);
  const unfinished = inits.find(({ role, exitCode }) => role === 'init' && exitCode !== 0);
  const cancelled = unfinished === undefined ? mains : [unfinished];
  return {
    start: due.filter((one) => !one.isActive && !isDone(one)),
    replace: due.filter(needsReplacing),
    stop: isEnding ? nextToStop(containers, stage) : [],
    giveUp: [...containers.filter(isDone), ...(isCancelled ? cancelled : [])],
    awaited,
    result,
  };
}

export function restartPolicyOf(pod: Pod, container: Container): string {
  return container.restartPolicy ?? pod.spec.restartPolicy ?? 'Always';
}

/** Whether a container that has exited runs again. A new image gets one attempt under any policy. */
function restarts(pod: Pod, { role, spec, exitCode, hasBegun, isReplaced, hasFailedProbe }: ContainerFacts): boolean {
  if (role === 'ephemeral') return false;
  // An init container has to succeed once in each sandbox.
  if (role === 'init' && exitCode === 0) return !hasBegun;
  const policy = restartPolicyOf(pod, spec);
  return isReplaced || policy === 'Always' || (policy === 'OnFailure' && (exitCode !== 0 || hasFailedProbe));
}

/** Counts the init containers and sidecars whose turn is over. A sidecar's turn does not return once a later one has begun. */
function countPassed(inits: readonly ContainerFacts[]): number {
  const latest = inits.findLastIndex((one) => one.hasBegun);
  const hasPassed = (one: ContainerFacts): boolean =>
    one.role === 'sidecar' ? one.started : one.hasBegun && one.exitCode === 0;
  const next = inits.findIndex((one, i) => i >= latest && !hasPassed(one));
  return next < 0 ? inits.length : next;
}

/** An init container keeps its image until it exits, and a sidecar until it has passed its startup probe. */
function needsReplacing({ role, started, isOutdated, isReplaced }: ContainerFacts): boolean {
  return isOutdated && !isReplaced && (role === 'main' || (role === 'sidecar' && started));
}

function resultOf<C extends ContainerFacts>(
  inits: readonly C[],
  mains: readonly C[],
  isDone: (one: C) => boolean,
): PodActions<C>['result'] {
  if (inits.some((one) => one.role === 'init' && isDone(one) && one.exitCode !== 0)) return 'Failed';
  if (!mains.every(isDone)) return null;
  return mains.every((one) => one.exitCode === 0) ? 'Succeeded' : 'Failed';
}

/** Within the grace period, sidecars stop after all other containers, one by one, the last one first. */
function nextToStop<C extends ContainerFacts>(containers: readonly C[], stage: PodStage): C[] {
  const active = containers.filter((one) => one.isActive);
  const others = active.filter(({ role }) => role !== 'sidecar');
  const sidecars = active.filter(({ role }) => role === 'sidecar').reverse();
  if (stage === 'overdue') return [...others, ...sidecars];
  return others.length > 0 ? others : sidecars.slice(0, 1);
}
