/** Derives a pod's status from the states of its containers. Pure. Source: Kubernetes pod lifecycle. */

import type { Pod, PodCondition, PodStatus } from '../../api/api-types.js';
import { hasCondition } from '../../api/conditions.js';
import { timeText } from '../../api/time-text.js';
import { isFinal } from '../spec/phase.js';
import type { PodActions } from './pod-actions.js';
import type { PodContainer } from './pod-container.js';
import { RESIZE_PENDING } from './resize.js';

/** Reason for which the kubelet itself ended a pod. */
export interface PodFailure {
  readonly reason: string;
  readonly message: string;
}

export interface PodFacts extends Pick<PodActions<PodContainer>, 'awaited' | 'result'> {
  readonly pod: Pod;
  /** Init containers and sidecars. */
  readonly inits: readonly PodContainer[];
  readonly mains: readonly PodContainer[];
  /** Ephemeral containers affect only their own statuses. */
  readonly ephemerals: readonly PodContainer[];
  /** No container runs or is being started. Only then is a final phase reported. */
  readonly isIdle: boolean;
  readonly podIp: string;
  readonly hostIp: string;
  readonly startedAt: number;
  readonly now: number;
  /** Conditions that were sent last; those of the pod object may be older. */
  readonly sent: readonly PodCondition[];
  readonly failure: PodFailure | null;
  /** Why a resize waits, if one does. */
  readonly resizeDeferred?: string | undefined;
}

type Condition = Pick<PodCondition, 'type' | 'status' | 'reason' | 'message'>;

export function podStatus(facts: PodFacts): PodStatus {
  const { pod, inits, mains, ephemerals, podIp, hostIp, failure, now, sent } = facts;
  const phase = phaseOf(facts);
  const { generation } = pod.metadata;
  const observed = generation === undefined ? {} : { observedGeneration: generation };
  return {
    ...observed,
    phase,
    ...(isFinal(phase) ? failure : null),
    conditions: conditionsOf(facts, phase).map((condition) => {
      const old = sent.find((one) => one.type === condition.type);
      const since = old?.status === condition.status ? old.lastTransitionTime : undefined;
      return { ...condition, ...observed, lastTransitionTime: since ?? timeText(now) };
    }),
    ...(hostIp === '' ? {} : { hostIP: hostIp, hostIPs: [{ ip: hostIp }] }),
    ...(podIp === '' ? {} : { podIP: podIp, podIPs: [{ ip: podIp }] }),
    startTime: timeText(facts.startedAt),
    qosClass: pod.status.qosClass ?? 'BestEffort',
    ...(inits.length === 0 ? {} : { initContainerStatuses: inits.map((one) => one.status) }),
    containerStatuses: mains.map((one) => one.status),
    ...(ephemerals.length === 0 ? {} : { ephemeralContainerStatuses: ephemerals.map((one) => one.status) }),
  };
}

/** A pod that its node has refused has no container statuses, which kubectl would show in place of the reason. */
export function refusedStatus({ reason, message }: PodFailure, at: number): PodStatus {
  return { phase: 'Failed', reason, message: `Pod was rejected: ${message}`, startTime: timeText(at) };
}

function phaseOf({ inits, mains, result, failure, isIdle }: PodFacts): string {
  if (isIdle && failure !== null) return 'Failed';
  if (isIdle && result !== null) return result;
  if (inits.some(({ role, status }) => role === 'init' && status.state.running)) return 'Pending';
  return mains.every((one) => one.hasRun) ? 'Running' : 'Pending';
}

function conditionsOf(
  { pod, inits, mains, awaited, sent, podIp, resizeDeferred }: PodFacts,
  phase: string,
): Condition[] {
  const sidecars = inits.filter((one) => one.role === 'sidecar');
  const wasInitialized = sent.some(({ type, status }) => type === 'Initialized' && status === 'True');
  const unready = [...mains, ...sidecars].filter((one) => !one.status.ready);
  const names = (containers: readonly PodContainer[]): string => containers.map((one) => one.name).join(' ');
  const condition = (type: string, failure: Omit<Condition, 'type' | 'status'> | null): Condition => ({
    type,
    status: failure === null ? 'True' : 'False',
    ...failure,
  });
  let notReady = null;
  if (phase === 'Succeeded') notReady = { reason: 'PodCompleted' };
  else if (phase === 'Failed') notReady = { reason: 'PodFailed' };
  else if (unready.length > 0) {
    notReady = { reason: 'ContainersNotReady', message: `containers with unready status: [${names(unready)}]` };
  }
  const notInitialized = {
    reason: 'ContainersNotInitialized',
    message: `containers with incomplete status: [${names(awaited)}]`,
  };
  return [
    condition('PodReadyToStartContainers', podIp !== '' && !isFinal(phase) ? null : {}),
    phase === 'Succeeded'
      ? { type: 'Initialized', status: 'True', reason: 'PodCompleted' }
      : condition('Initialized', wasInitialized || awaited.length === 0 ? null : notInitialized),
    condition('Ready', notReady ?? missingGates(pod)),
    condition('ContainersReady', notReady),
    condition('PodScheduled', null),
    ...(resizeDeferred === undefined || isFinal(phase)
      ? []
      : [{ type: RESIZE_PENDING, status: 'True', reason: 'Deferred', message: resizeDeferred }]),
  ];
}

function missingGates(pod: Pod): Omit<Condition, 'type' | 'status'> | null {
  const missing = (pod.spec.readinessGates ?? []).filter((gate) => !hasCondition(pod, gate.conditionType));
  if (missing.length === 0) return null;
  const texts = missing.map(
    ({ conditionType }) => `corresponding condition of pod readiness gate "${conditionType}" does not exist.`,
  );
  return { reason: 'ReadinessGatesNotReady', message: texts.join(', ') };
}
