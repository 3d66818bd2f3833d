import { getOwn } from '../../../base/util/objects/own.js';
import { matchesLabels } from '../../api/selectors/selectors.js';
import { NAMESPACES } from '../../kit/index.js';
import type { Snapshot } from '../cache.js';
import type { NodeInfo } from '../node-info.js';
import type { FilterPlugin, ScorePlugin } from '../plugin.js';
import { bySpan, refusal } from '../plugin.js';
import type { AffinityTerm, PodInfo } from '../pod-info.js';

const NO_AFFINITY = refusal("node(s) didn't match pod affinity rules", true);
const ANTI_AFFINITY = refusal("node(s) didn't match pod anti-affinity rules");
const OTHERS = refusal("node(s) didn't satisfy existing pods anti-affinity rules");

/**
 * Applies required affinity and anti-affinity between pods, including the anti-affinity of pods that already run. Two
 * pods are together if their nodes have the same value of the term's topologyKey.
 */
export const interPodAffinity: FilterPlugin = {
  name: 'InterPodAffinity',
  requeueOn: ['node', 'pod-deleted', 'pod-assigned', 'namespace'],
  prepare(pod, snapshot) {
    const affine = pod.affinity.required;
    const anti = pod.antiAffinity.required;
    const near = new Set<string>();
    const away = new Set<string>();
    // Domains with a pod whose anti-affinity rejects this one.
    const forbidden = new Set<string>();
    for (const node of snapshot.nodes) {
      for (const other of node.podsWithAffinity) {
        addDomains(forbidden, node, other.antiAffinity.required, pod, snapshot);
      }
      for (const other of affine.length + anti.length > 0 ? node.pods : []) {
        addDomains(away, node, anti, other, snapshot);
        // A pod satisfies affinity only if it matches all terms, not one of them.
        if (!affine.every((term) => selects(term, other, snapshot))) continue;
        for (const { topologyKey } of affine) {
          const domain = domainOf(node, topologyKey);
          if (domain !== null) near.add(domain);
        }
      }
    }
    if (affine.length === 0 && away.size === 0 && forbidden.size === 0) return null;
    // The first pod of a group that wants to be together may go anywhere, if it matches its own terms.
    const isFirst = near.size === 0 && affine.every((term) => selects(term, pod, snapshot));
    return (node) => {
      for (const { topologyKey } of affine) {
        const domain = domainOf(node, topologyKey);
        if (domain === null || !(isFirst || near.has(domain))) return NO_AFFINITY;
      }
      const domains = domainsOf(node);
      if (domains.some((domain) => away.has(domain))) return ANTI_AFFINITY;
      return domains.some((domain) => forbidden.has(domain)) ? OTHERS : null;
    };
  },
};

/**
 * Scores preferred terms of this pod, and those that running pods have towards it. Their required affinity counts with
 * weight 1.
 */
export const interPodPreference: ScorePlugin = {
  name: 'InterPodAffinity',
  weight: 2,
  score(pod, nodes, snapshot) {
    const mine = pod.affinity.preferred.length + pod.antiAffinity.preferred.length > 0;
    const sums = new Map<string, number>();
    const count = (node: NodeInfo, term: AffinityTerm, towards: PodInfo, sign: number): void => {
      const domain = domainOf(node, term.topologyKey);
      if (domain === null || !selects(term, towards, snapshot)) return;
      sums.set(domain, (sums.get(domain) ?? 0) + sign * term.weight);
    };
    for (const node of snapshot.nodes) {
      for (const other of mine ? node.pods : node.podsWithAffinity) {
        for (const term of pod.affinity.preferred) count(node, term, other, 1);
        for (const term of pod.antiAffinity.preferred) count(node, term, other, -1);
        for (const term of other.affinity.required) count(node, term, pod, 1);
        for (const term of other.affinity.preferred) count(node, term, pod, 1);
        for (const term of other.antiAffinity.preferred) count(node, term, pod, -1);
      }
    }
    if (sums.size === 0) return null;
    return bySpan(nodes.map((node) => domainsOf(node).reduce((sum, domain) => sum + (sums.get(domain) ?? 0), 0)));
  },
};

/** Topology domain of a node, as `label=value`. */
function domainOf({ labels }: NodeInfo, topologyKey: string): string | null {
  const value = getOwn(labels, topologyKey);
  return value === undefined ? null : `${topologyKey}=${value}`;
}

function domainsOf({ labels }: NodeInfo): string[] {
  return Object.entries(labels).map(([key, value]) => `${key}=${value}`);
}

/** Adds the node's domains by the terms that select the pod. */
function addDomains(
  domains: Set<string>,
  node: NodeInfo,
  terms: readonly AffinityTerm[],
  pod: PodInfo,
  snapshot: Snapshot,
): void {
  for (const term of terms) {
    const domain = domainOf(node, term.topologyKey);
    if (domain !== null && !domains.has(domain) && selects(term, pod, snapshot)) domains.add(domain);
  }
}

function selects(term: AffinityTerm, { labels, namespace }: PodInfo, { informers }: Snapshot): boolean {
  if (!matchesLabels(term.selector, labels)) return false;
  if (term.namespaces.has(namespace)) return true;
  return matchesLabels(term.namespaceSelector, informers.of(NAMESPACES).get('', namespace)?.metadata.labels);
}
