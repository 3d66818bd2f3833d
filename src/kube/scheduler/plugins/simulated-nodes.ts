import { runsPrograms } from '../../api/own-nodes.js';
import { HOW_TO_ASK, isSimulatedUnasked } from '../../kit/simulation.js';
import type { NodeInfo } from '../node-info.js';
import type { FilterPlugin } from '../plugin.js';
import { refusal } from '../plugin.js';

const REFUSED = refusal(`node(s) were simulated and the pod had no ${HOW_TO_ASK}`, true);
/** The cache keeps its list until a node changes, so the nodes are not searched again for each pod. */
const hasPrograms = new WeakMap<readonly NodeInfo[], boolean>();

/** Keeps pods off simulated nodes where they could really run. Kubernetes has no such filter. */
export const simulatedNodes: FilterPlugin = {
  name: 'SimulatedNodes',
  requeueOn: ['node'],
  prepare({ pod }, { nodes }) {
    if (!hasPrograms.has(nodes))
      hasPrograms.set(
        nodes,
        nodes.some(({ node }) => runsPrograms(node)),
      );
    return hasPrograms.get(nodes) ? ({ node }) => (isSimulatedUnasked(pod, node) ? REFUSED : null) : null;
  },
};
