import type { PersistentVolumeClaim } from '../../api/api-types.js';
import { claimNameOf, claimsOf } from '../../api/pod-claims.js';
import type { NodeSelectorTerm } from '../../kit/index.js';
import { matchesNodeSelector, PERSISTENT_VOLUME_CLAIMS, PERSISTENT_VOLUMES, STORAGE_CLASSES } from '../../kit/index.js';
import type { Snapshot } from '../cache.js';
import type { FilterPlugin } from '../plugin.js';
import { refusal } from '../plugin.js';
import type { PodInfo } from '../pod-info.js';

const CONFLICT = refusal("node(s) didn't match PersistentVolume's node affinity", true);
const IN_USE = refusal('node has pod using PersistentVolumeClaim with the same name and ReadWriteOncePod access mode');
const NO_VOLUME = refusal('node(s) unavailable due to one or more pvc(s) bound to non-existent pv(s)', true);
const UNBOUND = 'pod has unbound immediate PersistentVolumeClaims';

/**
 * Requires every claim to exist and to be bound, unless its class waits for the first consumer, and applies the node
 * affinity of bound volumes. A waiting claim gets its volume after the pod has its node (claim-binding.ts).
 */
export const volumes: FilterPlugin = {
  name: 'VolumeBinding',
  requeueOn: ['node', 'volume', 'pod-deleted'],
  prepare(pod, snapshot) {
    const { informers } = snapshot;
    const affinities: (readonly NodeSelectorTerm[])[] = [];
    const exclusive = new Set<string>();
    let isVolumeGone = false;
    for (const one of pod.pod.spec.volumes ?? []) {
      const name = claimNameOf(pod.pod, one);
      if (name === undefined) continue;
      const text = `persistentvolumeclaim ${JSON.stringify(name)}`;
      const claim = informers.of(PERSISTENT_VOLUME_CLAIMS).get(pod.namespace, name);
      if (claim === undefined) {
        return one.ephemeral ? `waiting for ephemeral volume controller to create the ${text}` : `${text} not found`;
      }
      const { volumeName = '', accessModes = [] } = claim.spec;
      if (claim.status.phase === 'Lost') {
        return `${text} bound to non-existent persistentvolume ${JSON.stringify(volumeName)}`;
      }
      if (claim.metadata.deletionTimestamp !== undefined) return `${text} is being deleted`;
      if (accessModes.includes('ReadWriteOncePod')) exclusive.add(name);
      if (volumeName === '' || claim.status.phase !== 'Bound') {
        if (!waitsForConsumer(claim, snapshot)) return UNBOUND;
        continue;
      }
      const volume = informers.of(PERSISTENT_VOLUMES).get('', volumeName);
      if (volume === undefined) isVolumeGone = true;
      const required = volume?.spec.nodeAffinity?.required;
      if (required != null) affinities.push(required.nodeSelectorTerms ?? []);
    }
    if (isVolumeGone) return () => NO_VOLUME;
    if (affinities.length === 0 && exclusive.size === 0) return null;
    return ({ node }) => {
      if (affinities.some((terms) => !matchesNodeSelector(terms, node))) return CONFLICT;
      return exclusive.size > 0 && isUsed(exclusive, pod, snapshot) ? IN_USE : null;
    };
  },
};

function waitsForConsumer({ spec }: PersistentVolumeClaim, { informers }: Snapshot): boolean {
  const { storageClassName = '', volumeName = '' } = spec;
  if (storageClassName === '' || volumeName !== '') return false;
  return informers.of(STORAGE_CLASSES).get('', storageClassName)?.volumeBindingMode === 'WaitForFirstConsumer';
}

/** Whether a pod on any node uses one of the claims. */
function isUsed(claims: ReadonlySet<string>, { namespace }: PodInfo, { nodes }: Snapshot): boolean {
  const uses = (one: PodInfo): boolean =>
    one.namespace === namespace && claimsOf(one.pod).some((name) => claims.has(name));
  return nodes.some(({ pods }) => [...pods].some(uses));
}
