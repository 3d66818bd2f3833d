/** Identity of a numbered pod: its name, labels and claims (Kubernetes StatefulSet). */

import type { PersistentVolumeClaim, Pod, PodTemplateSpec, StatefulSet } from '../../api/api-types.js';
import type { OwnerReference } from '../../api/object.js';
import type { Draft } from '../../kit/index.js';
import { controllerOf, controllerRef } from '../../kit/index.js';
import { podOfTemplate } from '../pod-control.js';
import { REVISION_HASH } from '../revisions/history.js';

const POD_NAME = 'statefulset.kubernetes.io/pod-name';
const POD_INDEX = 'apps.kubernetes.io/pod-index';

export function startOf(set: StatefulSet): number {
  return set.spec.ordinals?.start ?? 0;
}

export function podName(set: StatefulSet, ordinal: number): string {
  return `${set.metadata.name}-${ordinal}`;
}

/** Returns the ordinal in a pod's name, or -1 if the name does not belong to this set. */
export function ordinalOf(set: StatefulSet, pod: Draft<Pod>): number {
  const match = /^(.*)-(\d+)$/.exec(pod.metadata.name ?? '');
  return match !== null && match[1] === set.metadata.name ? Number(match[2]) : -1;
}

export function claimName(set: StatefulSet, template: PersistentVolumeClaim, ordinal: number): string {
  return `${template.metadata.name}-${set.metadata.name}-${ordinal}`;
}

/** Makes the claims of a pod from the templates, still without ownerReferences. */
export function claimsOf(set: StatefulSet, ordinal: number): Draft<PersistentVolumeClaim>[] {
  return (set.spec.volumeClaimTemplates ?? []).map((template) => ({
    apiVersion: 'v1',
    kind: 'PersistentVolumeClaim',
    metadata: {
      ...(template.metadata.annotations === undefined ? {} : { annotations: { ...template.metadata.annotations } }),
      name: claimName(set, template, ordinal),
      namespace: set.metadata.namespace ?? '',
      labels: { ...template.metadata.labels, ...set.spec.selector?.matchLabels },
    },
    spec: structuredClone(template.spec),
  }));
}

export function newPod(set: StatefulSet, template: PodTemplateSpec, revision: string, ordinal: number): Draft<Pod> {
  const pod = podOfTemplate(set, template);
  pod.metadata.name = podName(set, ordinal);
  pod.metadata.labels = { ...pod.metadata.labels, [REVISION_HASH]: revision };
  pod.spec.hostname = pod.metadata.name;
  if (set.spec.serviceName) pod.spec.subdomain = set.spec.serviceName;
  fixIdentity(set, pod, ordinal);
  fixStorage(set, pod, ordinal);
  return pod;
}

function fixIdentity(set: StatefulSet, pod: Draft<Pod>, ordinal: number): void {
  const own = { [POD_NAME]: podName(set, ordinal), [POD_INDEX]: String(ordinal) };
  pod.metadata.labels = { ...pod.metadata.labels, ...own };
}

/** Adds the volumes of the claim templates. They replace volumes of the same name. */
function fixStorage(set: StatefulSet, pod: Draft<Pod>, ordinal: number): void {
  const templates = set.spec.volumeClaimTemplates ?? [];
  if (templates.length === 0) return;
  const names = new Set(templates.map((template) => template.metadata.name));
  pod.spec.volumes = [
    ...templates.map((template) => ({
      name: template.metadata.name ?? '',
      persistentVolumeClaim: { claimName: claimName(set, template, ordinal) },
    })),
    ...(pod.spec.volumes ?? []).filter((volume) => !names.has(volume.name)),
  ];
}

/** Whether the pod has the labels of its identity. Its volumes need no check, as they cannot change. */
export function hasIdentity(pod: Pod, ordinal: number): boolean {
  const { labels = {}, name } = pod.metadata;
  return labels[POD_NAME] === name && labels[POD_INDEX] === String(ordinal);
}

export function withIdentity(set: StatefulSet, pod: Pod, ordinal: number): Pod {
  const copy = structuredClone(pod);
  fixIdentity(set, copy, ordinal);
  return copy;
}

/**
 * Computes the owners of a claim by persistentVolumeClaimRetentionPolicy: the set, the pod that was scaled down, or
 * neither. The claim is deleted with its owner.
 * @param pod undefined if there is none
 * @returns the new references, or undefined if nothing is to change
 */
export function claimOwners(
  set: StatefulSet,
  claim: Draft<PersistentVolumeClaim>,
  pod: Pod | undefined,
  scaledDown: boolean,
): OwnerReference[] | undefined {
  const policy = set.spec.persistentVolumeClaimRetentionPolicy ?? {};
  const byPod = policy.whenScaled === 'Delete' && scaledDown && pod !== undefined;
  const bySet = policy.whenDeleted === 'Delete' && !byPod;
  const references = claim.metadata.ownerReferences ?? [];
  const isSet = (ref: OwnerReference) => ref.kind === 'StatefulSet' && ref.name === set.metadata.name;
  const isPod = (ref: OwnerReference) => ref.kind === 'Pod' && pod !== undefined && ref.name === pod.metadata.name;
  // Another controller's claim stays as it is.
  const controller = controllerOf(claim);
  if (controller !== undefined && !isSet(controller) && !isPod(controller)) return undefined;
  const wanted = references.filter((ref) => !isSet(ref) && !isPod(ref));
  if (bySet) wanted.push(controllerRef(set));
  if (byPod) wanted.push(controllerRef({ ...pod, apiVersion: 'v1', kind: 'Pod' }));
  const text = (refs: readonly OwnerReference[]) =>
    refs
      .map((ref) => `${ref.kind}/${ref.name}/${ref.uid}/${ref.controller === true}`)
      .sort()
      .join();
  return text(wanted) === text(references) ? undefined : wanted;
}
