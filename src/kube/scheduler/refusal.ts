/** The check of a kubelet for pods that name their node themselves, and so have passed no scheduler. */

import type { Node, Pod } from '../api/api-types.js';
import type { Informers } from '../kit/index.js';
import { NodeInfo } from './node-info.js';
import { nodeAffinity } from './plugins/node-affinity.js';
import { nodePorts } from './plugins/node-ports.js';
import { nodeResourcesFit } from './plugins/node-resources-fit.js';
import { podInfo } from './pod-info.js';

/** @returns reason and message for the pod's status; null if it fits beside the other pods of the node */
export function refusalOf(informers: Pick<Informers, 'of'>, pod: Pod, node: Node, others: readonly Pod[]) {
  const info = new NodeInfo(node, others.map(podInfo));
  for (const plugin of [nodeResourcesFit, nodeAffinity, nodePorts]) {
    const check = plugin.prepare(podInfo(pod), { nodes: [info], informers, claimPlans: new Set() });
    const [refused] = (typeof check === 'function' && check(info)) || [];
    if (refused === undefined) continue;
    const resource = plugin === nodeResourcesFit && refused.reason.replace(/^Insufficient |^Too many /, '');
    return {
      reason: resource ? `OutOf${resource}` : plugin.name,
      message: `Pod was rejected: ${resource ? `Node didn't have enough resource: ${resource}` : refused.reason}`,
    };
  }
  return null;
}
