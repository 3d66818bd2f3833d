/** Gives volumes to the claims that wait for their first consumer, before the pod is bound to its node. */

import type { Node, PersistentVolume, PersistentVolumeClaim, Pod, StorageClass } from '../api/api-types.js';
import { isOwnNode, OWN_PROVISIONER } from '../api/own-nodes.js';
import { claimsOf } from '../api/pod-claims.js';
import { compareQuantities } from '../api/quantity.js';
import type { ControllerContext } from '../kit/index.js';
import { PERSISTENT_VOLUME_CLAIMS, PERSISTENT_VOLUMES, STORAGE_CLASSES, sleep } from '../kit/index.js';
import {
  bestMatch,
  boundTo,
  classOf,
  isReachable,
  NO_PROVISIONER,
  requestOf,
  SELECTED_NODE,
} from '../kit/volume-match.js';
import type { ClaimPlan, Snapshot } from './cache.js';

const WAIT_MS = 30_000;
const POLL_MS = 100;

export function unboundClaims(pod: Pod, informers: Snapshot['informers']): PersistentVolumeClaim[] {
  return [...new Set(claimsOf(pod))]
    .flatMap((name) => informers.of(PERSISTENT_VOLUME_CLAIMS).get(pod.metadata.namespace ?? '', name) ?? [])
    .filter((claim) => claim.status.phase !== 'Bound');
}

/** @returns a function that plans for one node, or returns undefined if a claim can get no volume there */
export function claimPlanner(
  claims: readonly PersistentVolumeClaim[],
  { informers, claimPlans }: Snapshot,
): (node: Node) => ClaimPlan | undefined {
  const taken = new Map<string | undefined, PersistentVolume>();
  const selected = new Map<string | undefined, string | undefined>();
  for (const plan of claimPlans) {
    for (const volume of plan.volumes) taken.set(volume.metadata.name, volume);
    for (const claim of plan.provisioned) selected.set(claim.metadata.uid, plan.node.metadata.name);
  }
  const all = informers.of(PERSISTENT_VOLUMES).list();
  // Small claims choose first, so that they take the small volumes.
  const wishes = [...claims]
    .sort((a, b) => compareQuantities(requestOf(a), requestOf(b)))
    .map((claim) => {
      const storageClass = informers.of(STORAGE_CLASSES).get('', classOf(claim));
      const told = selected.get(claim.metadata.uid) ?? claim.metadata.annotations?.[SELECTED_NODE];
      const volumes = all
        .map((volume) => taken.get(volume.metadata.name) ?? volume)
        .filter((volume) => classOf(volume) === classOf(claim) && bestMatch(claim, [volume]) !== undefined);
      // Earlier releases selected a node also where no provisioner would act on it.
      return { claim, storageClass, volumes, told: storageClass?.provisioner === NO_PROVISIONER ? undefined : told };
    });
  return (node) => {
    const plan: ClaimPlan = { node, volumes: [], provisioned: [] };
    for (const { claim, storageClass, volumes, told } of wishes) {
      if (told !== undefined && told !== node.metadata.name) return undefined;
      const isLeft = ({ metadata }: PersistentVolume) => plan.volumes.every((v) => v.metadata.name !== metadata.name);
      const volume = told === undefined ? bestMatch(claim, volumes.filter(isLeft), node) : undefined;
      if (volume !== undefined) plan.volumes.push(boundTo(volume, claim));
      else if (storageClass !== undefined && provisionsFor(storageClass, node)) plan.provisioned.push(claim);
      else return undefined;
    }
    return plan;
  };
}

function provisionsFor({ provisioner, allowedTopologies = [] }: StorageClass, node: Node): boolean {
  if (provisioner === NO_PROVISIONER || (provisioner === OWN_PROVISIONER && !isOwnNode(node))) return false;
  const { labels = {} } = node.metadata;
  return (
    allowedTopologies.length === 0 ||
    allowedTopologies.some(
      ({ matchLabelExpressions: all = [] }) =>
        all.length > 0 && all.every(({ key, values }) => values.some((value) => value === labels[key])),
    )
  );
}

/**
 * Carries out a plan, and waits until the pod's claims are bound to volumes that the node reaches.
 * @param isWanted whether the pod still waits for this node
 * @throws Error if that takes longer than WAIT_MS, or can no longer happen
 */
export async function bindClaims(
  { client, informers, clock }: ControllerContext,
  pod: Pod,
  { node, volumes, provisioned }: ClaimPlan,
  isWanted: () => boolean,
): Promise<void> {
  const { namespace = '' } = pod.metadata;
  for (const volume of volumes) {
    const known = informers.of(PERSISTENT_VOLUMES).get('', volume.metadata.name ?? '');
    if (known?.spec.claimRef?.uid === volume.spec.claimRef?.uid) continue;
    await client.resource(PERSISTENT_VOLUMES).update('', volume);
  }
  for (const { metadata } of provisioned) {
    if (metadata.annotations?.[SELECTED_NODE] === node.metadata.name) continue;
    const body = { metadata: { uid: metadata.uid, annotations: { [SELECTED_NODE]: node.metadata.name ?? '' } } };
    await client.resource(PERSISTENT_VOLUME_CLAIMS).patch(namespace, metadata.name ?? '', 'merge', body);
  }
  const told = new Set<string>();
  const isBound = (name: string): boolean => {
    const claim = informers.of(PERSISTENT_VOLUME_CLAIMS).get(namespace, name);
    if (claim === undefined) throw new Error(`the claim ${name} was deleted`);
    const volume = informers.of(PERSISTENT_VOLUMES).get('', claim.spec.volumeName ?? '');
    if (claim.status.phase === 'Bound' && volume !== undefined) {
      if (isReachable(volume, node)) return true;
      throw new Error(`the claim ${name} was bound to a volume of another node`);
    }
    // A provisioner takes the annotation off to ask for another node.
    if (claim.metadata.annotations?.[SELECTED_NODE] !== undefined) told.add(name);
    else if (told.has(name)) throw new Error(`the provisioner of the claim ${name} refused the node`);
    return false;
  };
  for (const until = clock.elapsed() + WAIT_MS; ; await sleep(clock, POLL_MS)) {
    const left = claimsOf(pod).filter((name) => !isBound(name));
    if (left.length === 0) return;
    if (!isWanted()) throw new Error('the pod no longer waits for its claims');
    if (clock.elapsed() >= until) throw new Error(`claims were not bound within ${WAIT_MS / 1000} s: ${left}`);
  }
}
