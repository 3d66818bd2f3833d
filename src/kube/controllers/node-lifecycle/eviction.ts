/**
 * Evicts pods from nodes with NoExecute taints that they do not tolerate, or no longer. Source: Kubernetes taint-based
 * eviction.
 */

import type { Node, Pod, Taint } from '../../api/api-types.js';
import { withCondition } from '../../api/conditions.js';
import { equalJson } from '../../api/json-value.js';
import type { StartController } from '../../kit/index.js';
import { keyOf, lookUp, NODES, on, orNull, PODS, runController, splitKey } from '../../kit/index.js';
import { isTerminating } from '../pods.js';
import { deleteSeen } from '../seen-objects.js';
import { indexByNode, ON_NODE } from './index.js';
import { tolerationSecondsOf } from './taints.js';

export const startTaintEviction: StartController = (context) => {
  const { clock, client } = context;
  const nodes = context.informers.of(NODES);
  const pods = indexByNode(context.informers.of(PODS));
  const events = context.recorder('taint-eviction-controller');
  /** Start of each pod's toleration time, by uid. */
  const since = new Map<string, number>();
  const taintsOf = (node: Node | undefined): Taint[] =>
    (node?.spec.taints ?? []).filter(({ effect }) => effect === 'NoExecute');

  async function sync(key: string): Promise<number | undefined> {
    const { namespace } = splitKey(key);
    const pod = lookUp(pods, key);
    if (pod === undefined || isTerminating(pod) || !pod.spec.nodeName) return undefined;
    const { uid = '' } = pod.metadata;
    const taints = taintsOf(nodes.get('', pod.spec.nodeName));
    const stay = tolerationSecondsOf(pod, taints);
    if (taints.length === 0 || stay === Number.POSITIVE_INFINITY) {
      if (since.delete(uid)) events.event(pod, 'Normal', 'TaintManagerEviction', `Cancelling deletion of Pod ${key}`);
      return undefined;
    }
    const now = clock.elapsed();
    const begin = since.get(uid) ?? now;
    const left = begin + stay * 1000 - now;
    if (left > 0) {
      since.set(uid, begin);
      return left;
    }
    events.event(pod, 'Normal', 'TaintManagerEviction', `Marking for deletion Pod ${key}`);
    const target = {
      type: 'DisruptionTarget',
      status: 'True',
      reason: 'DeletionByTaintManager',
      message: 'Taint manager: deleting due to NoExecute taint',
      observedGeneration: pod.metadata.generation ?? 0,
    };
    const conditions = withCondition(pod.status.conditions ?? [], target, clock.now());
    const changed = { ...pod, status: { ...pod.status, conditions } };
    await orNull(client.resource(PODS).update(namespace, changed, 'status'));
    await deleteSeen(client.resource(PODS), pod);
    since.delete(uid);
    return undefined;
  }

  return runController(context, {
    name: 'taint-eviction-controller',
    sources: [
      on(nodes, (node, { old, isDeleted }) => {
        const isSame = isDeleted || equalJson(taintsOf(old), taintsOf(node));
        return isSame ? [] : pods.byIndex(ON_NODE, node.metadata.name ?? '').map(keyOf);
      }),
      on(pods, (pod, { old, isDeleted }) => {
        if (isDeleted) since.delete(pod.metadata.uid ?? '');
        const of = ({ spec }: Pod) => [spec?.nodeName, spec?.tolerations];
        return isDeleted || (old !== undefined && equalJson(of(old), of(pod))) ? [] : [keyOf(pod)];
      }),
    ],
    workers: 5,
    sync,
  });
};
