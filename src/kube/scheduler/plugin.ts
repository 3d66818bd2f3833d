/** Interfaces of the scheduler's plug-ins. Both kinds are pure: they use neither clock nor client. */
import type { Snapshot } from './cache.js';
import type { NodeInfo } from './node-info.js';
import type { PodInfo } from './pod-info.js';

/** Reason why a node does not fit, as events word it. */
export interface Refusal {
  readonly reason: string;
  /** Preempting pods on the node would not help. */
  readonly unresolvable: boolean;
}

/** Cluster events that may make an unschedulable pod schedulable. `volume` includes claims for devices. */
export type ClusterEvent = 'node' | 'pod-deleted' | 'pod-assigned' | 'volume' | 'namespace';

export interface FilterPlugin {
  readonly name: string;
  /** Cluster events after which pods that this plug-in rejected are tried again. */
  readonly requeueOn: readonly ClusterEvent[];
  /**
   * Prepares the check of single nodes for a pod.
   * @returns a function that returns null for a node that fits; null if this pod needs no check; a reason if no node
   * fits
   */
  prepare(pod: PodInfo, snapshot: Snapshot): ((node: NodeInfo) => readonly Refusal[] | null) | null | string;
}

export interface ScorePlugin {
  readonly name: string;
  readonly weight: number;
  /**
   * @param nodes the nodes that passed all filters
   * @returns a score from 0 to 100 for each node, in their order, or null if the plug-in has no preference
   */
  score(pod: PodInfo, nodes: readonly NodeInfo[], snapshot: Snapshot): readonly number[] | null;
}

export const SCORE_MAX = 100;

/** Scales scores to 0..100 in proportion to the highest. @param reverse the lowest score is the best */
export function byHighest(scores: readonly number[], reverse = false): number[] {
  const highest = Math.max(...scores);
  if (highest <= 0) return scores.map(() => (reverse ? SCORE_MAX : 0));
  return scores.map((score) => {
    const part = (SCORE_MAX * score) / highest;
    return reverse ? SCORE_MAX - part : part;
  });
}

/** Scales scores so that the lowest becomes 0 and the highest 100. */
export function bySpan(scores: readonly number[]): number[] {
  const lowest = Math.min(...scores);
  const span = Math.max(...scores) - lowest;
  return scores.map((score) => (span === 0 ? 0 : (SCORE_MAX * (score - lowest)) / span));
}

export const refusal = (reason: string, unresolvable = false): readonly Refusal[] => [{ reason, unresolvable }];
