/** The ReplicaSets of a Deployment as values: finds the new one, makes it, and computes annotations. */

import type { Deployment, ReplicaSet } from '../../api/api-types.js';
import type { Draft } from '../../kit/index.js';
import { controllerRef } from '../../kit/index.js';
import { POD_TEMPLATE_HASH, podTemplateHash, sameTemplate } from '../pod-template-hash.js';
import { byAge } from '../pods.js';
import {
  DESIRED_REPLICAS,
  MAX_REPLICAS,
  maxSurge,
  numberIn,
  REVISION,
  REVISION_HISTORY,
  replicasOf,
  revisionOf,
} from './numbers.js';

/** Annotations that a set does not copy from its Deployment. */
const OWN_ANNOTATIONS = new Set([
  'kubectl.kubernetes.io/last-applied-configuration',
  'deprecated.deployment.rollback.to',
  REVISION,
  REVISION_HISTORY,
  DESIRED_REPLICAS,
  MAX_REPLICAS,
]);
/** Longest revision history in characters. The oldest revisions are dropped. */
const HISTORY_MAX = 2000;

/**
 * Returns the oldest set with the current template. Others with this template were made by hand, or with an older hash.
 */
export function findNewSet(deployment: Deployment, sets: readonly ReplicaSet[]): ReplicaSet | undefined {
  return [...sets].sort(byAge).find((set) => sameTemplate(set.spec.template, deployment.spec.template));
}

export function highestRevision(sets: readonly ReplicaSet[]): bigint {
  let highest = 0n;
  for (const set of sets) if (revisionOf(set) > highest) highest = revisionOf(set);
  return highest;
}

export function newSetOf(deployment: Deployment, collisions: number | undefined): Draft<ReplicaSet> {
  const template = structuredClone(deployment.spec.template);
  const hash = podTemplateHash(template, collisions);
  const labels = { ...template.metadata?.labels, [POD_TEMPLATE_HASH]: hash };
  template.metadata = { ...template.metadata, labels };
  const selector = structuredClone(deployment.spec.selector);
  return {
    apiVersion: 'apps/v1',
    kind: 'ReplicaSet',
    metadata: {
      name: `${deployment.metadata.name}-${hash}`,
      namespace: deployment.metadata.namespace ?? '',
      labels,
      ownerReferences: [controllerRef(deployment)],
    },
    spec: {
      replicas: 0,
      ...(deployment.spec.minReadySeconds ? { minReadySeconds: deployment.spec.minReadySeconds } : {}),
      selector: { ...selector, matchLabels: { ...selector.matchLabels, [POD_TEMPLATE_HASH]: hash } },
      template,
    },
  };
}

/** Returns the annotations of the new set: those of the Deployment, and the revision, which never decreases. */
export function newSetAnnotations(
  deployment: Deployment,
  set: Draft<ReplicaSet>,
  revision: bigint,
): Record<string, string> {
  const annotations: Record<string, string> = { ...set.metadata.annotations };
  for (const [name, value] of Object.entries(deployment.metadata.annotations ?? {})) {
    if (!OWN_ANNOTATIONS.has(name)) annotations[name] = value;
  }
  const before = revisionOf(set);
  if (before >= revision) return annotations;
  annotations[REVISION] = String(revision);
  if (before !== 0n) {
    const history = [...(annotations[REVISION_HISTORY]?.split(',') ?? []), String(before)];
    while (history.join(',').length > HISTORY_MAX) history.shift();
    annotations[REVISION_HISTORY] = history.join(',');
  }
  return annotations;
}

/** Returns the annotations that record for how many replicas a set was sized. They reveal a later scaling. */
export function sizeAnnotations(deployment: Deployment): Record<string, string> {
  const replicas = replicasOf(deployment);
  return { [DESIRED_REPLICAS]: String(replicas), [MAX_REPLICAS]: String(replicas + maxSurge(deployment)) };
}

/** Whether the Deployment was scaled since its sets were sized. */
export function isScaled(deployment: Deployment, sets: readonly ReplicaSet[]): boolean {
  return sets.some((set) => {
    const desired = numberIn(set, DESIRED_REPLICAS);
    return replicasOf(set) > 0 && desired !== undefined && desired !== replicasOf(deployment);
  });
}

/** Returns the oldest sets beyond revisionHistoryLimit that are empty. */
export function surplus(deployment: Deployment, oldSets: readonly ReplicaSet[]): ReplicaSet[] {
  const limit = deployment.spec.revisionHistoryLimit;
  if (limit === undefined || limit === null) return [];
  const alive = oldSets.filter((set) => set.metadata.deletionTimestamp === undefined);
  if (alive.length <= limit) return [];
  return [...alive]
    .sort((a, b) => Number(revisionOf(a) - revisionOf(b)) || byAge(a, b))
    .slice(0, alive.length - limit)
    .filter(
      (set) =>
        replicasOf(set) === 0 &&
        (set.status.replicas ?? 0) === 0 &&
        (set.metadata.generation ?? 0) <= (set.status.observedGeneration ?? 0),
    );
}
