/** Finds the volume for a claim. Source: Kubernetes persistent volumes, binding. */
import type { Node, PersistentVolume, PersistentVolumeClaim } from '../../api/api-types.js';
import { compareQuantities, parseQuantity } from '../../api/quantity.js';
import { labelSelectorOf, matchesLabels } from '../../api/selectors/label-selector.js';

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

/** Returns why a volume does not suit the claim, or undefined if it does. */
export function mismatchReason(volume: PersistentVolume, claim: PersistentVolumeClaim): string | undefined {
  if (!isLarge(volume, claim)) return 'requested PV is too small';
  if (classOf(volume) !== classOf(claim)) return 'storageClassName does not match';
  if (modeOf(volume) !== modeOf(claim)) return 'incompatible volumeMode';
  return hasModes(volume, claim) ? undefined : 'incompatible accessMode';
}

/**
 * Returns the volume that was bound to the claim by hand, else the smallest free one that suits it.
 * @param node node that will use the volume; undefined: any
 */
export function bestMatch(
  claim: PersistentVolumeClaim,
  volumes: readonly PersistentVolume[],
  node?: Node,
): PersistentVolume | undefined {
  let best: PersistentVolume | undefined;
  for (const volume of volumes) {
    if (volume.metadata.deletionTimestamp !== undefined) continue;
    if (isFor(volume, claim)) {
      if (mismatchReason(volume, claim) === undefined) return volume;
      continue;
    }
    if (volume.spec.claimRef || volume.status.phase !== 'Available') continue;
    if (mismatchReason(volume, claim) !== undefined || !isReachable(volume, node)) continue;
    const { selector } = claim.spec;
    if (selector && !matchesLabels(labelSelectorOf(selector), volume.metadata.labels)) continue;
    if (best === undefined || compareQuantities(capacityOf(volume), capacityOf(best)) < 0) best = volume;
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

function isReachable(volume: PersistentVolume, node?: Node): boolean {
  const terms = volume.spec.nodeAffinity?.required?.nodeSelectorTerms;
  if (terms === undefined || node === undefined) return true;
  return terms.some(
    ({ matchExpressions = [] }) =>
      matchExpressions.length > 0 && matchesLabels(labelSelectorOf({ matchExpressions }), node.metadata.labels),
  );
}
