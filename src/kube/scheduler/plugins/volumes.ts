import type { Node, PersistentVolume, PersistentVolumeClaim } from '../../api/api-types.js';
import { claimNameOf } from '../../api/pod-claims.js';
import { controllerOf, PERSISTENT_VOLUME_CLAIMS, PERSISTENT_VOLUMES, PODS, STORAGE_CLASSES } from '../../kit/index.js';
import { hasItsVolumes, servesOneNode } from '../../kit/own-volumes.js';
import { classOf, isReachable } from '../../kit/volume-match.js';
import type { Snapshot } from '../cache.js';
import { claimPlanner, unboundClaims } from '../claim-binding.js';
import type { NodeInfo } from '../node-info.js';
import type { FilterPlugin } from '../plugin.js';
import { refusal } from '../plugin.js';
import type { PodInfo } from '../pod-info.js';

const CONFLICT = refusal("node(s) didn't match PersistentVolume's node affinity", true);
const NO_MATCH = refusal("node(s) didn't find available persistent volumes to bind", true);
const OTHER_ZONE = refusal('node(s) had no available volume zone', true);
const IN_USE = refusal(
  'node(s) unavailable due to PersistentVolumeClaim with ReadWriteOncePod access mode already in-use by another pod',
);
const NO_VOLUME = refusal('node(s) unavailable due to one or more pvc(s) bound to non-existent pv(s)', true);
const UNBOUND = 'pod has unbound immediate PersistentVolumeClaims';
const OLD_TOPOLOGY = 'failure-domain.beta.kubernetes.io/';
const TOPOLOGY = 'topology.kubernetes.io/';
const ZONE_LABELS = [OLD_TOPOLOGY, TOPOLOGY].flatMap((prefix) => [`${prefix}zone`, `${prefix}region`]);

/**
 * Requires every claim to exist and to be bound, unless its class waits for the first consumer. The node must reach the
 * bound volumes, and each waiting claim must be able to get a volume there (claim-binding.ts).
 */
export const volumes: FilterPlugin = {
  name: 'VolumeBinding',
  requeueOn: ['node', 'volume', 'pod-deleted'],
  prepare(pod, snapshot) {
    const { informers } = snapshot;
    const bound: PersistentVolume[] = [];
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
      if (one.ephemeral && controllerOf(claim)?.uid !== pod.uid) {
        return `PVC ${pod.namespace}/${name} was not created for pod ${pod.key} (pod is not owner)`;
      }
      if (accessModes.includes('ReadWriteOncePod')) exclusive.add(name);
      if (volumeName === '' || claim.status.phase !== 'Bound') {
        if (!waitsForConsumer(claim, snapshot)) return UNBOUND;
        continue;
      }
      const volume = informers.of(PERSISTENT_VOLUMES).get('', volumeName);
      if (volume === undefined) isVolumeGone = true;
      else bound.push(volume);
    }
    if (isVolumeGone) return () => NO_VOLUME;
    const waiting = unboundClaims(pod.pod, informers);
    if (bound.length === 0 && waiting.length === 0) return null;
    if (exclusive.size > 0 && isUsed(exclusive, pod, snapshot)) return () => IN_USE;
    const planOn = waiting.length === 0 ? undefined : claimPlanner(waiting, snapshot);
    return ({ node }) => {
      const refusals = [
        ...(bound.every((volume) => isReachable(volume, node)) ? [] : CONFLICT),
        ...(planOn === undefined || planOn(node) !== undefined ? [] : NO_MATCH),
      ];
      if (refusals.length > 0) return refusals;
      return bound.every((volume) => isInZone(volume, node)) ? null : OTHER_ZONE;
    };
  },
};

function waitsForConsumer(claim: PersistentVolumeClaim, { informers }: Snapshot): boolean {
  if (claim.spec.volumeName) return false;
  return informers.of(STORAGE_CLASSES).get('', classOf(claim))?.volumeBindingMode === 'WaitForFirstConsumer';
}

/** Whether the node is in a zone that the volume's labels name, as `a` or `a__b`. A node without a zone is in all. */
function isInZone(volume: PersistentVolume, { metadata: { labels = {} } }: Node): boolean {
  if (ZONE_LABELS.every((key) => labels[key] === undefined)) return true;
  return ZONE_LABELS.every((key) => {
    const zone = labels[key] ?? labels[key.replace(OLD_TOPOLOGY, TOPOLOGY)] ?? '';
    const zones = volume.metadata.labels?.[key];
    return !zones || zones.split('__').includes(zone);
  });
}

/** Whether a pod on any node uses one of the claims. */
function isUsed(claims: ReadonlySet<string>, { namespace }: PodInfo, { nodes }: Snapshot): boolean {
  return nodes.some((node) => [...claims].some((claim) => node.usersOf(namespace, claim).length > 0));
}

/**
 * Returns the nodes that the pod should get before all others, because a volume of it serves one node at a time: first
 * those where pods use the volume, then those where pods wait for it.
 */
export function nodesOfVolumes({ namespace, claims }: PodInfo, { nodes, informers }: Snapshot): NodeInfo[][] {
  const exclusive = claims.filter((name) => {
    const claim = informers.of(PERSISTENT_VOLUME_CLAIMS).get(namespace, name);
    const volume = informers.of(PERSISTENT_VOLUMES).get('', claim?.spec.volumeName ?? '');
    return volume !== undefined && servesOneNode(volume);
  });
  if (exclusive.length === 0) return [];
  const usersOn = (node: NodeInfo): PodInfo[] => exclusive.flatMap((claim) => node.usersOf(namespace, claim));
  // The scheduler's own copy of a pod does not follow its status.
  const isServed = ({ pod }: PodInfo): boolean =>
    hasItsVolumes(informers.of(PODS).get(namespace, pod.metadata.name ?? '') ?? pod);
  const wanting = nodes.filter((node) => usersOn(node).length > 0);
  return [wanting.filter((node) => usersOn(node).some(isServed)), wanting];
}
