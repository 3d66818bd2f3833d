/** The check of a kubelet that a pod fits on its node, whoever has bound it. */

import type { Node, Pod } from '../api/api-types.js';
import type { Informers } from '../kit/index.js';
import { isTolerated, tolerationsOf } from '../kit/index.js';
import { NodeInfo } from './node-info.js';
import { nodeAffinity } from './plugins/node-affinity.js';
import { nodePorts } from './plugins/node-ports.js';
import { nodeResourcesFit } from './plugins/node-resources-fit.js';
import type { PodInfo } from './pod-info.js';
import { podInfo } from './pod-info.js';

/** Each pod that arrives is judged beside all others of its node. */
const infos = new WeakMap<Pod, PodInfo>();

/** @returns the kubelet's reason and message; null if the pod fits beside the other pods of the node */
export function refusalOf(informers: Pick<Informers, 'of'>, pod: Pod, node: Node, others: readonly Pod[]) {
  const info = new NodeInfo(node, others.map(cachedInfo));
  // A kubelet leaves an extended resource that its node lacks to whoever manages it for the cluster.
  const requests = new Map(
    [...cachedInfo(pod).requests].filter(([name]) => !name.includes('/') || info.allocatable.has(name)),
  );
  for (const plugin of [nodeResourcesFit, nodeAffinity, nodePorts]) {
    const check = plugin.prepare({ ...cachedInfo(pod), requests }, { nodes: [info], informers, claimPlans: new Set() });
    const [refused] = (typeof check === 'function' && check(info)) || [];
    if (refused === undefined) continue;
    if (plugin !== nodeResourcesFit) return failedPredicate(plugin.name, refused.reason);
    const resource = refused.reason.replace(/^Insufficient |^Too many /, '');
    const [requested, used] =
      resource === 'pods' ? [1, info.podCount] : [requests.get(resource), info.requested(resource)];
    const amounts = `requested: ${requested}, used: ${used}, capacity: ${info.allocatable.get(resource) ?? 0}`;
    return { reason: `OutOf${resource}`, message: `Node didn't have enough resource: ${resource}, ${amounts}` };
  }
  const isEvicted = info.taints.some((one) => one.effect === 'NoExecute' && !isTolerated(tolerationsOf(pod), one));
  return isEvicted ? failedPredicate('TaintToleration', "node(s) had taints that the pod didn't tolerate") : null;
}

function cachedInfo(pod: Pod): PodInfo {
  const info = infos.get(pod) ?? podInfo(pod);
  infos.set(pod, info);
  return info;
}

function failedPredicate(name: string, why: string) {
  return { reason: name, message: `Predicate ${name} failed: ${why}` };
}
