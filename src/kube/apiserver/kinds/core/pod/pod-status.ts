/** Ready, Status and Restarts of a pod, as `kubectl get pods` prints them. */

import { humanDuration } from '../../../../api/age.js';
import type {
  ContainerState,
  ContainerStateTerminated,
  ContainerStatus,
  Pod,
  PodStatus,
} from '../../../../api/api-types.js';
import { conditionOf, hasCondition } from '../../../../api/conditions.js';

export interface PodSummary {
  readonly ready: string;
  readonly status: string;
  readonly restarts: string;
}

/** Sums restarts and finds the latest one. */
class Restarts {
  #count = 0;
  #newest = Number.NaN;

  add({ restartCount, lastState }: ContainerStatus): void {
    this.#count += restartCount;
    const ended = Date.parse(lastState.terminated?.finishedAt ?? '');
    if (!Number.isNaN(ended) && !(this.#newest >= ended)) this.#newest = ended;
  }

  text(now: number): string {
    if (this.#count === 0 || Number.isNaN(this.#newest)) return String(this.#count);
    return `${this.#count} (${humanDuration(now - this.#newest)} ago)`;
  }
}

/** @param now ms since the epoch */
export function summarizePod(pod: Pod, now: number): PodSummary {
  const { metadata, spec, status } = pod;
  const { initContainers: inits = [], containers = [] } = spec;
  const { initContainerStatuses = [], containerStatuses = [] } = status;
  const sidecars = new Set(inits.filter((c) => c.restartPolicy === 'Always').map((c) => c.name));

  let ready = 0;
  const initRestarts = new Restarts();
  const own = new Restarts();
  let text = status.reason || status.phase || '';
  if (conditionOf(pod, 'PodScheduled')?.reason === 'SchedulingGated') text = 'SchedulingGated';

  let initializing = false;
  initContainerStatuses.forEach((container, i) => {
    initRestarts.add(container);
    if (initializing || container.state.terminated?.exitCode === 0) return;
    if (sidecars.has(container.name) && container.started) {
      if (container.ready) ready++;
      return;
    }
    text = initText(container.state, i, inits.length);
    initializing = true;
  });

  if (!initializing || hasCondition(pod, 'Initialized')) {
    let running = false;
    for (const container of [...containerStatuses].reverse()) {
      own.add(container);
      const { waiting, terminated } = container.state;
      if (waiting?.reason) text = waiting.reason;
      else if (terminated) text = terminatedText(terminated);
      else if (container.ready && container.state.running) {
        running = true;
        ready++;
      }
    }
    if (text === 'Completed' && running) text = hasCondition(pod, 'Ready') ? 'Running' : 'NotReady';
    for (const container of initContainerStatuses) if (sidecars.has(container.name)) own.add(container);
  }
  if (metadata.deletionTimestamp !== undefined) {
    if (status.reason === 'NodeLost') text = 'Unknown';
    else if (!isTerminal(status)) text = 'Terminating';
  }
  const restarts = initializing ? initRestarts : own;
  return { ready: `${ready}/${containers.length + sidecars.size}`, status: text, restarts: restarts.text(now) };
}

/** Whether all containers have ended for good. */
export function isTerminal({ phase }: PodStatus): boolean {
  return phase === 'Succeeded' || phase === 'Failed';
}

function initText({ terminated, waiting }: ContainerState, index: number, total: number): string {
  if (terminated) return `Init:${terminatedText(terminated)}`;
  const reason = waiting?.reason;
  return reason && reason !== 'PodInitializing' ? `Init:${reason}` : `Init:${index}/${total}`;
}

function terminatedText({ reason, signal, exitCode }: ContainerStateTerminated): string {
  return reason || (signal ? `Signal:${signal}` : `ExitCode:${exitCode}`);
}
