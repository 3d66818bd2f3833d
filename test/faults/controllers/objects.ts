/** Reads objects for the rules, which share no code with the controllers that they check. */
import type { KubeObject, Loose } from '../../../src/kube/api/object.js';

/** The namespace of all workloads. */
export const NAMESPACE = 'shop';
/** A resource of the nodes, of which each pod needs one unit, unless it is a daemon. */
export const SLOT = 'example.com/slot';
/** Admission rejects all pods of the scenarios in a namespace that enforces the level `restricted`. */
export const POD_SECURITY = 'pod-security.kubernetes.io/enforce';

export const nameOf = (object: KubeObject): string => object.metadata.name!;
export const uidOf = (object: KubeObject): string => object.metadata.uid!;
export const titleOf = (object: KubeObject): string => `${object.kind} ${nameOf(object)}`;
export const isDeleting = (object: KubeObject): boolean => object.metadata.deletionTimestamp !== undefined;
export const ownersOf = (object: KubeObject) => object.metadata.ownerReferences ?? [];
export const isOwnedBy = (object: KubeObject, owner: KubeObject): boolean =>
  ownersOf(object).some(({ uid }) => uid === uidOf(owner));
export const hasFinalizer = (object: KubeObject | undefined, name: string): boolean =>
  object?.metadata.finalizers?.includes(name) === true;

export const conditionOf = (object: KubeObject, type: string) =>
  object.status?.conditions?.find((condition: { type: string }) => condition.type === type);
export const holds = (object: KubeObject, type: string): boolean => conditionOf(object, type)?.status === 'True';

/** Returns the image of a pod, or of a workload's template. */
export const imageOf = ({ spec }: KubeObject): string => (spec.template?.spec ?? spec).containers[0].image;
/** Returns the node for which a DaemonSet has made the pod, and undefined for any other object. */
export const nodeOf = ({ spec }: KubeObject): string =>
  spec?.affinity?.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution.nodeSelectorTerms[0].matchFields[0]
    .values[0];
export const hasEnded = (pod: KubeObject): boolean => ['Succeeded', 'Failed'].includes(pod.status.phase);
export const isActive = (pod: KubeObject): boolean => !hasEnded(pod) && !isDeleting(pod);
export const isReady = (pod: KubeObject): boolean => holds(pod, 'Ready');

export const isFinished = (job: KubeObject): boolean => holds(job, 'Complete') || holds(job, 'Failed');

/** Whether the pod is on a node and has the claim as a volume. Only its own ephemeral claims count, not those of a former pod. */
export function usesClaim(pod: KubeObject, claim: KubeObject): boolean {
  const isClaim = ({ name, ephemeral, persistentVolumeClaim }: Loose) =>
    ephemeral
      ? `${nameOf(pod)}-${name}` === nameOf(claim) && isOwnedBy(claim, pod)
      : persistentVolumeClaim?.claimName === nameOf(claim);
  return pod.spec.nodeName !== undefined && (pod.spec.volumes ?? []).some(isClaim);
}

export function isAvailable(pod: KubeObject | undefined, workload: KubeObject, atMs = Date.now()): boolean {
  if (pod === undefined || !isActive(pod) || !isReady(pod)) return false;
  return Date.parse(conditionOf(pod, 'Ready').lastTransitionTime) + (workload.spec.minReadySeconds ?? 0) * 1000 <= atMs;
}

export const sum = (numbers: readonly number[]): number => numbers.reduce((total, number) => total + number, 0);
