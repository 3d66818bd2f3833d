import type { ScorePlugin } from '../plugin.js';
import { SCORE_MAX } from '../plugin.js';

/** Prefers nodes where the pod evens out the use of cpu and memory, so that neither runs out while the other is left. */
export const balancedAllocation: ScorePlugin = {
  name: 'NodeResourcesBalancedAllocation',
  weight: 1,
  score({ requests }, nodes) {
    const [cpu, memory] = [requests.get('cpu') ?? 0, requests.get('memory') ?? 0];
    // A pod without requests changes no node's balance.
    if (cpu === 0 && memory === 0) return null;
    return nodes.map((node) => {
      const part = (resource: string, more: number): number =>
        Math.min(1, (node.requested(resource) + more) / (node.allocatable.get(resource) || 1));
      // Half the difference is the standard deviation of two numbers.
      const balance = (moreCpu: number, moreMemory: number): number =>
        Math.floor(SCORE_MAX * (1 - Math.abs(part('cpu', moreCpu) - part('memory', moreMemory)) / 2));
      // From 50 to 100, with 75 for a pod that leaves the balance as it is.
      return 0.75 * SCORE_MAX + (balance(cpu, memory) - balance(0, 0)) / 2;
    });
  },
};
