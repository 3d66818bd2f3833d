/** The objects of a drawn scenario, without what depends on the order in which its controllers and kubelets ran. */
import type { Loose } from '../../../../../src/kube/api/object.js';
import { comparable } from '../compare.js';
import type { Kind } from '../stage.js';
import type { Mirror } from './mirror.js';
import { MIRRORED } from './mirror.js';

const POD_ADDRESS = /10\.244\.\d+\.\d+/g;
/** The nodes of a DaemonSet, whose rollout takes them in any order. */
const OWN_NODE = /drawn-\d+-[abc]\b/g;

export function endState(mirror: Mirror, namespace: string): Record<string, Loose> {
  const objectsOf = (kind: Kind) => mirror.list(namespace, kind).map((object) => withoutHistory(kind, object));
  return Object.fromEntries(MIRRORED.map((kind) => [kind, comparable(kind, objectsOf(kind))]));
}

function withoutHistory(kind: Kind, original: Loose): Loose {
  const object = JSON.parse(JSON.stringify(original).replace(POD_ADDRESS, '<address>').replace(OWN_NODE, '<node>'));
  const { metadata, status } = object;
  // A rollout may resize a ReplicaSet in more or fewer steps.
  if (status?.observedGeneration !== undefined) status.observedGeneration -= metadata.generation;
  delete metadata.generation;
  // After a conflict, Kubernetes may keep the last rollout's NewReplicaSetAvailable once no old pod is left.
  if (kind === 'Deployment' && status.unavailableReplicas > 0 && status.replicas === status.updatedReplicas) {
    const progressing = status.conditions.find(({ type }: Loose) => type === 'Progressing');
    if (progressing?.status === 'True') delete progressing.reason;
  }
  // The names of revisions and the times are masked, so these facts would be lost.
  if (kind === 'StatefulSet') status.isRolledOut = status.currentRevision === status.updateRevision;
  if (kind === 'Job') status.hasStarted = status.startTime !== undefined;
  if (kind === 'CronJob') status.lastRun = status.lastScheduleTime;
  return object;
}
