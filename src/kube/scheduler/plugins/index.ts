/** All plug-ins. Filters run in this order: cheap ones that reject many nodes come first. */
import type { FilterPlugin, ScorePlugin } from '../plugin.js';
import { balancedAllocation } from './balanced-allocation.js';
import { imageLocality } from './image-locality.js';
import { interPodAffinity, interPodPreference } from './inter-pod-affinity.js';
import { nodeAffinity, nodePreference } from './node-affinity.js';
import { nodePorts } from './node-ports.js';
import { leastAllocated, nodeResourcesFit } from './node-resources-fit.js';
import { nodeUnschedulable } from './node-unschedulable.js';
import { resourceClaims } from './resource-claims.js';
import { simulatedNodes } from './simulated-nodes.js';
import { taintPreference, taintToleration } from './taint-toleration.js';
import { topologyPreference, topologySpread } from './topology-spread.js';
import { volumes } from './volumes.js';

export const FILTERS: readonly FilterPlugin[] = [
  nodeUnschedulable,
  taintToleration,
  nodeAffinity,
  simulatedNodes,
  nodePorts,
  nodeResourcesFit,
  volumes,
  resourceClaims,
  topologySpread,
  interPodAffinity,
];

export const SCORES: readonly ScorePlugin[] = [
  taintPreference,
  nodePreference,
  topologyPreference,
  interPodPreference,
  leastAllocated,
  balancedAllocation,
  imageLocality,
];
