/** Selects nodes for pods and volumes (core/v1 NodeSelector): terms are ORed, the requirements within one are ANDed. */

import type { KubeObject } from '../api/object.js';
import { matchesRequirement } from '../api/selectors/label-selector.js';

interface Requirement {
  readonly key: string;
  readonly operator: string;
  readonly values?: readonly string[];
}

export interface NodeSelectorTerm {
  readonly matchExpressions?: readonly Requirement[];
  readonly matchFields?: readonly Requirement[];
}

export function matchesNodeSelector(terms: readonly NodeSelectorTerm[] | undefined, node: KubeObject): boolean {
  return (terms ?? []).some((term) => matchesTerm(term, node));
}

/** Whether a node matches a term. An empty term matches none. */
export function matchesTerm({ matchExpressions = [], matchFields = [] }: NodeSelectorTerm, node: KubeObject): boolean {
  if (matchExpressions.length === 0 && matchFields.length === 0) return false;
  const labels = node.metadata.labels ?? {};
  return (
    matchExpressions.every((one) =>
      matchesRequirement(one, Object.hasOwn(labels, one.key) ? labels[one.key] : undefined),
    ) && matchFields.every((one) => one.key === 'metadata.name' && matchesRequirement(one, node.metadata.name))
  );
}

export function matchesMap(map: Readonly<Record<string, string>> | undefined, node: KubeObject): boolean {
  const labels = node.metadata.labels ?? {};
  return Object.entries(map ?? {}).every(([key, value]) => labels[key] === value);
}

/** Whether a node matches the pod's nodeSelector and its required node affinity. */
export function wantsNode(pod: KubeObject, node: KubeObject): boolean {
  if (!matchesMap(pod.spec?.nodeSelector, node)) return false;
  const required = pod.spec?.affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution;
  return required == null || matchesNodeSelector(required.nodeSelectorTerms, node);
}
