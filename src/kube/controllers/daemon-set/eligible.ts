/** Decides which nodes run a pod of a DaemonSet, and makes these pods (Kubernetes DaemonSet). */

import type { DaemonSet, Node, Pod, Toleration } from '../../api/api-types.js';
import type { Draft } from '../../kit/index.js';
import { wantsNode } from '../../kit/node-selector.js';
import { isTolerated, tolerationsOf } from '../../kit/tolerations.js';
import { podOfTemplate } from '../pod-control.js';
import { REVISION_HASH } from '../revisions/history.js';

const on = (key: string, effect: string): Toleration => ({
  key: `node.kubernetes.io/${key}`,
  operator: 'Exists',
  effect,
});

/** Tolerations of all daemon pods: they keep running on unhealthy nodes, which may need them to recover. */
const TOLERATED = [
  on('not-ready', 'NoExecute'),
  on('unreachable', 'NoExecute'),
  on('disk-pressure', 'NoSchedule'),
  on('memory-pressure', 'NoSchedule'),
  on('pid-pressure', 'NoSchedule'),
  on('unschedulable', 'NoSchedule'),
];
/** Further toleration of pods on the host network: they may be what sets up the pod network. */
const TOLERATED_OF_HOST = on('network-unavailable', 'NoSchedule');

const TEMPLATE_GENERATION = 'deprecated.daemonset.template.generation';

/** Makes the set's pod for a node. Its node affinity tells the scheduler which one. */
export function daemonPod(set: DaemonSet, node: string, hash: string): Draft<Pod> {
  const pod = podOfTemplate(set, set.spec.template);
  const generation = set.metadata.annotations?.[TEMPLATE_GENERATION];
  pod.metadata.labels = {
    ...pod.metadata.labels,
    ...(generation === undefined ? {} : { 'pod-template-generation': generation }),
    [REVISION_HASH]: hash,
  };
  const { spec } = pod;
  const own = spec.tolerations ?? [];
  const wanted = spec.hostNetwork === true ? [...TOLERATED, TOLERATED_OF_HOST] : TOLERATED;
  // These replace the template's own, whose tolerationSeconds would get the pod evicted.
  const isReplaced = ({ key, operator, effect }: Toleration) =>
    wanted.some((other) => other.key === key && other.operator === operator && other.effect === effect);
  spec.tolerations = [...own.filter((toleration) => !isReplaced(toleration)), ...wanted];
  // Replaces the template's terms, which eligibility() has already checked for this node.
  const here = { matchFields: [{ key: 'metadata.name', operator: 'In', values: [node] }] };
  spec.affinity = {
    ...spec.affinity,
    nodeAffinity: {
      ...spec.affinity?.nodeAffinity,
      requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms: [here] },
    },
  };
  return pod;
}

/** Returns the node on which a daemon pod runs or is to run. */
export function nodeOf(pod: Pod): string | undefined {
  if (pod.spec.nodeName) return pod.spec.nodeName;
  const affinity = pod.spec.affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution;
  for (const { matchFields = [] } of affinity?.nodeSelectorTerms ?? []) {
    for (const { key, operator, values } of matchFields) {
      if (key === 'metadata.name' && operator === 'In' && values?.length === 1) return values[0];
    }
  }
  return undefined;
}

export interface Eligibility {
  /** Whether the node should have a pod. */
  readonly run: boolean;
  /** Whether an existing pod may stay. */
  readonly stay: boolean;
}

export function eligibility(set: DaemonSet, node: Node): Eligibility {
  const template = set.spec.template?.spec ?? {};
  const name = node.metadata.name ?? '';
  if (template.nodeName && template.nodeName !== name) return { run: false, stay: false };
  if (!wantsNode({ apiVersion: 'v1', kind: 'Pod', metadata: {}, spec: template }, node))
    return { run: false, stay: false };
  const tolerations = tolerationsOf(daemonPod(set, name, ''));
  const against = (node.spec.taints ?? []).filter((taint) => !isTolerated(tolerations, taint));
  const stay = !against.some((taint) => taint.effect === 'NoExecute');
  return { run: stay && !against.some((taint) => taint.effect === 'NoSchedule'), stay };
}
