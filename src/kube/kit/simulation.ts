/**
 * A simulated pod succeeds without running. So in a cluster with a node that runs programs, the scheduler and the
 * simulated nodes let only those pods be simulated that ask for it.
 */
import type { Node, Pod } from '../api/api-types.js';
import { RUNTIME_LABEL, SIMULATE_LABEL } from '../api/own-nodes.js';
import { matchesTerm } from './node-selector.js';
import { isTolerated, tolerationsOf } from './tolerations.js';

/** Labels and fields by which a pod chooses simulation or one node, rather than a property that any node may have. */
const CHOOSING = [RUNTIME_LABEL, SIMULATE_LABEL, 'kubernetes.io/hostname', 'metadata.name'];

export const HOW_TO_ASK = `nodeSelector ${RUNTIME_LABEL}=sim`;

/** Whether the node is a simulated one, and the pod has not chosen it by a selector, an affinity or a toleration. */
export function isSimulatedUnasked(pod: Pod, node: Node): boolean {
  if (node.metadata.labels?.[RUNTIME_LABEL] !== 'sim') return false;
  const { nodeSelector = {}, affinity } = pod.spec;
  if (CHOOSING.some((key) => nodeSelector[key] !== undefined)) return false;
  const terms = affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution?.nodeSelectorTerms ?? [];
  const requirements = terms
    .filter((term) => matchesTerm(term, node))
    .flatMap(({ matchExpressions = [], matchFields = [] }) => [...matchExpressions, ...matchFields]);
  if (requirements.some(({ key, operator }) => operator === 'In' && CHOOSING.includes(key))) return false;
  // Pods tolerate Kubernetes' own taints, or all taints, for other reasons.
  const named = tolerationsOf(pod).filter(({ key }) => key && !key.startsWith('node.kubernetes.io/'));
  return !node.spec.taints?.some((taint) => isTolerated(named, taint));
}
