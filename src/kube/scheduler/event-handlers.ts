/** Keeps the scheduler's cache and queue up to date with the API (kube-scheduler, eventhandlers.go). */
import { isDeepStrictEqual } from 'node:util';
import type { Node, Pod } from '../api/api-types.js';
import { runsPrograms } from '../api/own-nodes.js';
import type { Informers } from '../kit/index.js';
import {
  NAMESPACES,
  NODES,
  PERSISTENT_VOLUME_CLAIMS,
  PERSISTENT_VOLUMES,
  PODS,
  RESOURCE_CLAIM_TEMPLATES,
  RESOURCE_CLAIMS,
  STORAGE_CLASSES,
} from '../kit/index.js';
import type { SchedulerCache } from './cache.js';
import { podInfo } from './pod-info.js';
import type { SchedulingQueue } from './queue.js';

/** Name that pods get in `spec.schedulerName` if they set none. */
const DEFAULT_SCHEDULER = 'default-scheduler';

/** @returns functions that remove the handlers */
export function addEventHandlers(informers: Informers, cache: SchedulerCache, queue: SchedulingQueue): (() => void)[] {
  const onNode = (node: Node): void => {
    cache.setNode(node);
    queue.onClusterEvent('node');
  };
  const onVolume = (): void => queue.onClusterEvent('volume');
  return [
    informers.of(NODES).onChange({
      add: onNode,
      update: (old, node) => (mayFitOthers(old, node) ? onNode(node) : cache.setNode(node)),
      delete(node) {
        cache.removeNode(node.metadata.name ?? '');
        queue.onClusterEvent('node');
      },
    }),
    informers.of(PODS).onChange({
      add: (pod) => onPod(pod, null, cache, queue),
      update: (old, pod) => onPod(pod, old, cache, queue),
      delete: (pod) => removePod(pod, cache, queue),
    }),
    informers.of(NAMESPACES).onChange({
      update(old, { metadata }) {
        if (!isDeepStrictEqual(old.metadata.labels, metadata.labels)) queue.onClusterEvent('namespace');
      },
    }),
    ...[PERSISTENT_VOLUMES, PERSISTENT_VOLUME_CLAIMS, STORAGE_CLASSES, RESOURCE_CLAIMS, RESOURCE_CLAIM_TEMPLATES].map(
      (gvr) => informers.of(gvr).onChange({ add: onVolume, update: onVolume }),
    ),
  ];
}

function onPod(pod: Pod, old: Pod | null, cache: SchedulerCache, queue: SchedulingQueue): void {
  const { uid = '', deletionTimestamp } = pod.metadata;
  const { nodeName = '', schedulingGates = [], schedulerName = DEFAULT_SCHEDULER } = pod.spec;
  // A new uid under the same name: the deletion of the old pod was missed.
  if (old !== null && old.metadata.uid !== uid) removePod(old, cache, queue);
  if (pod.status.phase === 'Succeeded' || pod.status.phase === 'Failed') return removePod(pod, cache, queue);
  const isChanged =
    old === null || !isDeepStrictEqual([old.metadata.labels, old.spec], [pod.metadata.labels, pod.spec]);
  if (nodeName !== '') {
    queue.remove(uid);
    const wasAssigned = Boolean(old?.spec.nodeName);
    if (wasAssigned && !isChanged && old?.metadata.deletionTimestamp === deletionTimestamp) return;
    cache.place(podInfo(pod), nodeName, false);
    // With other labels or smaller requests, a pod may be out of the way as if it had been deleted.
    queue.onClusterEvent(wasAssigned ? 'pod-deleted' : 'pod-assigned');
  } else if (cache.isAssumed(uid)) {
    return;
  } else if (schedulerName !== DEFAULT_SCHEDULER || schedulingGates.length > 0 || deletionTimestamp !== undefined) {
    queue.remove(uid);
    cache.remove(uid);
  } else {
    const info = podInfo(pod);
    cache.nominate(info, pod.status.nominatedNodeName ?? '');
    queue.put(info, isChanged);
  }
  const reserved = old?.status.nominatedNodeName;
  if (reserved && reserved !== pod.status.nominatedNodeName) queue.onClusterEvent('pod-deleted');
}

function removePod(pod: Pod, cache: SchedulerCache, queue: SchedulingQueue): void {
  const { uid = '' } = pod.metadata;
  queue.remove(uid);
  cache.remove(uid);
  if (pod.spec.nodeName || pod.status.nominatedNodeName) queue.onClusterEvent('pod-deleted');
}

/** Whether the node's update may make unschedulable pods fit. */
function mayFitOthers(old: Node, node: Node): boolean {
  const relevant = ({ metadata, spec, status }: Node) => [
    metadata.labels,
    spec.taints,
    spec.unschedulable,
    status.allocatable,
    status.images,
  ];
  return !isDeepStrictEqual(relevant(old), relevant(node)) || runsPrograms(old) !== runsPrograms(node);
}
