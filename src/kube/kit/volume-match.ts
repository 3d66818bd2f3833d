/** Finds the volume for a claim, for the binder and the scheduler. Source: Kubernetes persistent volumes, binding. */
import type { Node, PersistentVolume, PersistentVolumeClaim } from '../api/api-types.js';
import { compareQuantities, parseQuantity } from '../api/quantity.js';
import { labelSelectorOf, matchesLabels } from '../api/selectors/label-selector.js';
import { matchesNodeSelector } from './node-selector.js';

export const BOUND_BY = 'pv.kubernetes.io/bound-by-controller';
export const SELECTED_NODE = 'volume.kubernetes.io/selected-node';
export const NO_PROVISIONER = 'kubernetes.io/no-provisioner';
const OLD_CLASS = 'volume.beta.kubernetes.io/storage-class';

/** Returns the name of the class, which may be in the older annotation. */
export function classOf(object: PersistentVolume | PersistentVolumeClaim): string {
  return object.metadata.annotations?.[OLD_CLASS] ?? object.spec.storageClassName ?? '';
}

/** Whether the claim leaves the class to the cluster. An empty name means no class. */
export function lacksStorageClass({ metadata, spec }: PersistentVolumeClaim): boolean {
  return metadata.annotations?.[OLD_CLASS] === undefined && (spec?.storageClassName ?? null) === null;
}

/**
 * Whether the volume's claimRef names this claim. A reference without a uid was made by hand, before the claim existed.
 */
export function isFor(volume: PersistentVolume, claim: PersistentVolumeClaim): boolean {
  const ref = volume.spec.claimRef;
  if (ref === undefined || ref === null) return false;
  const { namespace, name, uid } = claim.metadata;
  return ref.namespace === namespace && ref.name === name && (!ref.uid || ref.uid === uid);
}

/** Whether the volume's claim is gone, so that its reclaim policy applies. */
export function isReleased({ status }: PersistentVolume): boolean {
  return status.phase === 'Released' || status.phase === 'Failed';
}

/** Returns the reference to a claim for a volume's claimRef. */
export function claimReference(claim: PersistentVolumeClaim) {
  const { namespace = '', name = '', uid = '', resourceVersion = '' } = claim.metadata;
  return { apiVersion: 'v1', kind: 'PersistentVolumeClaim', namespace, name, uid, resourceVersion };
}

/** Returns a copy of the volume that refers to the claim. */
export function boundTo(volume: PersistentVolume, claim: PersistentVolumeClaim): PersistentVolume {
  const { metadata, spec } = volume;
  // A volume that was bound by hand gets no mark, so that it stays reserved for its claim when it is freed.
  const mark = spec.claimRef ? {} : { annotations: { ...metadata.annotations, [BOUND_BY]: 'yes' } };
  return { ...volume, metadata: { ...metadata, ...mark }, spec: { ...spec, claimRef: claimReference(claim) } };
}

/** Returns why a volume does not suit the claim, or undefined if it does. */
export function mismatchReason(volume: PersistentVolume, claim: PersistentVolumeClaim): string | undefined {
  if (volume.metadata.deletionTimestamp !== undefined) {
    return `the volume is marked for deletion "${volume.metadata.name}"`;
  }
  if (!isLarge(volume, claim)) return 'requested PV is too small';
  // The class does not count for a volume that is reserved for the claim.
  if (classOf(volume) !== classOf(claim) && !isFor(volume, claim)) return 'storageClassName does not match';
  if ((volume.spec.volumeAttributesClassName ?? '') !== (claim.spec.volumeAttributesClassName ?? '')) {
    return 'volumeAttributesClassName does not match';
  }
  if (modeOf(volume) !== modeOf(claim)) return 'incompatible volumeMode';
  return hasModes(volume, claim) ? undefined : 'incompatible accessMode';
}

/**
 * Returns the volume that is reserved for the claim, else the smallest free one that suits it. Without a node, volumes
 * with fewer access modes go first, so that those that can be shared are left for the claims that need it.
 * @param node node that will use the volume; undefined: any
 */
export function bestMatch(
  claim: PersistentVolumeClaim,
  volumes: readonly PersistentVolume[],
  node?: Node,
): PersistentVolume | undefined {
  let best: PersistentVolume | undefined;
  const modes = ({ spec }: PersistentVolume): number => (node === undefined ? (spec.accessModes?.length ?? 0) : 0);
  for (const volume of volumes) {
    const isReserved = isFor(volume, claim);
    if (!isReserved && (volume.spec.claimRef || volume.status.phase !== 'Available')) continue;
    if (mismatchReason(volume, claim) !== undefined) continue;
    const isThere = node === undefined || isReachable(volume, node);
    if (isReserved) return isThere ? volume : undefined;
    if (!isThere) continue;
    const { selector } = claim.spec;
    if (selector && !matchesLabels(labelSelectorOf(selector), volume.metadata.labels)) continue;
    best ??= volume;
    if ((modes(volume) - modes(best) || compareQuantities(capacityOf(volume), capacityOf(best))) < 0) best = volume;
  }
  return best;
}

export function capacityOf(volume: PersistentVolume) {
  return parseQuantity(volume.spec.capacity?.storage ?? '0');
}

/** Returns the size that the claim requests, as text. */
export function sizeOf({ spec }: PersistentVolumeClaim): string {
  return spec.resources?.requests?.storage ?? '0';
}

export function requestOf(claim: PersistentVolumeClaim) {
  return parseQuantity(sizeOf(claim));
}

function isLarge(volume: PersistentVolume, claim: PersistentVolumeClaim): boolean {
  return compareQuantities(capacityOf(volume), requestOf(claim)) >= 0;
}

function modeOf(object: PersistentVolume | PersistentVolumeClaim): string {
  return object.spec.volumeMode ?? 'Filesystem';
}

function hasModes(volume: PersistentVolume, claim: PersistentVolumeClaim): boolean {
  const offered = volume.spec.accessModes ?? [];
  return (claim.spec.accessModes ?? []).every((mode) => offered.includes(mode));
}

/** Whether the node satisfies the volume's node affinity. */
export function isReachable({ spec }: PersistentVolume, node: Node): boolean {
  const required = spec.nodeAffinity?.required;
  return !required || matchesNodeSelector(required.nodeSelectorTerms, node);
}
