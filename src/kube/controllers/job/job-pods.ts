/** Makes the pods of a Job, and finds those that it does not need. */
import { trimEnd } from '../../../base/util/text/trim-end.js';
import type { Job, Pod } from '../../api/api-types.js';
import type { Draft } from '../../kit/index.js';
import { podOfTemplate } from '../pod-control.js';
import { byAge, isReady, podPhase } from '../pods.js';
import { INDEX, indexOf } from './indexes.js';
import type { Tally } from './tally.js';
import { failureAnnotations, hasValidIndex, TRACKING } from './tally.js';

/** The API server cuts a longer generateName, which would cut off the index. */
const PREFIX_MAX = 58;

/** @param index completion index, for Indexed Jobs */
export function newPod(job: Job, index: number | undefined, sum: Tally): Draft<Pod> {
  const pod = podOfTemplate(job, job.spec.template);
  pod.metadata.finalizers = [...(pod.metadata.finalizers ?? []), TRACKING];
  if (index === undefined) return pod;
  const text = String(index);
  const { name = '' } = job.metadata;
  const suffix = `-${text}-`;
  pod.metadata.generateName = name.slice(0, PREFIX_MAX - suffix.length) + suffix;
  pod.metadata.annotations = { ...pod.metadata.annotations, [INDEX]: text };
  pod.metadata.labels = { ...pod.metadata.labels, [INDEX]: text };
  if (job.spec.backoffLimitPerIndex !== undefined) {
    Object.assign(pod.metadata.annotations, failureAnnotations(job, sum.unreplaced.get(index)));
  }
  pod.spec.hostname = trimEnd(`${name}-${text}`.slice(0, 63), '-');
  const variable = {
    name: 'JOB_COMPLETION_INDEX',
    valueFrom: { fieldRef: { fieldPath: `metadata.labels['${INDEX}']` } },
  };
  for (const container of [...(pod.spec.initContainers ?? []), ...pod.spec.containers]) {
    if (container.env?.some((each) => each.name === variable.name)) continue;
    container.env = [...(container.env ?? []), structuredClone(variable)];
  }
  return pod;
}

/** Returns the lowest indexes that no pod works on. */
export function missingIndexes(job: Job, sum: Tally, busy: readonly Pod[], count: number): number[] {
  const taken = new Set(busy.map(indexOf));
  const missing: number[] = [];
  for (let index = 0; index < (job.spec.completions ?? 0) && missing.length < count; ) {
    const next = sum.failedIndexes.nextMissing(sum.completed.nextMissing(index));
    if (next === index && !taken.has(index)) missing.push(index);
    index = Math.max(next, index + 1);
  }
  return missing;
}

/**
 * Returns the pods that an Indexed Job does not need: duplicates of an index, and pods whose index is done, failed or
 * invalid.
 */
export function excessPods(job: Job, sum: Tally, active: readonly Pod[]): Pod[] {
  const seen = new Set<number>();
  const mostProgressFirst = leastProgressFirst(active).reverse();
  return mostProgressFirst.filter((pod) => {
    const index = indexOf(pod);
    const needed = hasValidIndex(job, pod) && !sum.completed.has(index);
    if (!needed || sum.failedIndexes.has(index) || seen.has(index)) return true;
    seen.add(index);
    return false;
  });
}

/** Sorts pods by progress, the least first, for deletion. */
export function leastProgressFirst(pods: readonly Pod[]): Pod[] {
  const rank = (pod: Pod) =>
    (pod.spec.nodeName ? 4 : 0) + (podPhase(pod) === 'Running' ? 2 : 0) + (isReady(pod) ? 1 : 0);
  return [...pods].sort((a, b) => rank(a) - rank(b) || -byAge(a, b));
}
