/** What has become of a pod, as one line that leaves out whatever depends on timing. */
import type { ContainerStatus, Event, Pod } from '../../../../src/kube/api/api-types.js';
import type { Case } from './cases.js';
import { WEB_IMAGE } from './cases.js';

/** From this count on, a container is in a crash loop, where its state and its readiness come and go. */
const LOOP_RESTARTS = 2;
/** Only the first pod that needs an image pulls it. The other two are Keel's own. */
const IGNORED_EVENTS = ['Pulling', 'FieldsIgnored', 'KubeletWouldRefuse'];

/** @param events those of this pod */
export function outcomeOf(
  pod: Pod,
  events: readonly Event[],
  { ignoredEvents = [], firstChange }: Partial<Case> = {},
): string {
  const { phase, reason } = pod.status;
  const { initContainerStatuses = [], containerStatuses = [], ephemeralContainerStatuses = [] } = pod.status;
  const containers = [...initContainerStatuses, ...containerStatuses, ...ephemeralContainerStatuses];
  const readiness = containers.some(isInLoop) ? '' : `, ${describeCondition(pod, 'Ready')}`;
  const initialization = firstChange ? `, ${describeCondition(pod, 'Initialized')}` : '';
  const reasons = events
    .map((event) => event.reason ?? '')
    .filter((one) => !IGNORED_EVENTS.includes(one) && !ignoredEvents.includes(one));
  return [
    `${phase}${reason ? ` (${reason})` : ''}${initialization}${readiness}`,
    ...containers.map((container) => `${container.name} ${describeContainer(container)}`),
    `events ${[...new Set(reasons)].sort().join(' ') || 'none'}`,
  ].join('; ');
}

/** Describes one status of a case with `showsSteps`. */
export function stepOf(pod: Pod): string {
  const container = pod.status.initContainerStatuses?.[0] ?? pod.status.containerStatuses?.[0];
  if (container === undefined) return 'has no status';
  const image = container.image === WEB_IMAGE ? 'old' : 'new';
  return `${describeState(container)} (${image} image, pod ${describeCondition(pod, 'Ready')})`;
}

export function isTrue(pod: Pod | undefined, condition: string): boolean {
  return pod?.status.conditions?.some(({ type, status }) => type === condition && status === 'True') ?? false;
}

function describeCondition(pod: Pod, condition: string): string {
  return `${isTrue(pod, condition) ? '' : 'not '}${condition.toLowerCase()}`;
}

function isInLoop({ restartCount = 0 }: ContainerStatus): boolean {
  return restartCount >= LOOP_RESTARTS;
}

function describeContainer(container: ContainerStatus): string {
  if (isInLoop(container)) return 'restarts again and again';
  return `${describeState(container)}${container.restartCount ? ', restarted once' : ''}`;
}

function describeState({ state: { running, terminated, waiting } = {}, lastState, ready }: ContainerStatus): string {
  if (running) return ready ? 'is ready' : 'runs';
  // Process 1 of a real container ignores SIGTERM and is killed, where other processes die of it.
  if (terminated)
    return `ended with ${terminated.exitCode > 128 ? 'a signal' : terminated.exitCode} (${terminated.reason})`;
  // `CrashLoopBackOff` takes turns with the reason why the restart fails, which the events name too.
  if (lastState?.terminated) return 'waits for its restart';
  // The two reasons of a failed pull take turns.
  return `waits (${waiting?.reason?.replace('ErrImagePull', 'ImagePullBackOff')})`;
}
