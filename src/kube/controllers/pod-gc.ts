/**
 * Deletes pods that no other controller deletes: on nodes that no longer exist or are out of service, deleted before
 * they had a node, or finished and too many. Source: Kubernetes pod garbage collector.
 */

import type { Node, Pod } from '../api/api-types.js';
import { withCondition } from '../api/conditions.js';
import type { ControllerContext, StartController } from '../kit/index.js';
import { keyOf, NODES, orNull, PODS, reads, runController } from '../kit/index.js';
import { isNodeReady } from './node-lifecycle/pace.js';
import { byAge, isFinished, isTerminating } from './pods.js';

const NAME = 'pod-garbage-collector-controller';
const EVERY_MS = 20_000;
/** Time for which a node must be missing: it may be created again under the same name. */
const QUARANTINE_MS = 40_000;
const TERMINATED_MAX = 12_500;
const OUT_OF_SERVICE = 'node.kubernetes.io/out-of-service';
const NODE_GONE = {
  type: 'DisruptionTarget',
  status: 'True',
  reason: 'DeletionByPodGC',
  message: 'PodGC: node no longer exists',
};

export const startPodGc: StartController = (context) => {
  const { clock, client } = context;
  const pods = context.informers.of(PODS);
  const nodes = context.informers.of(NODES);
  /** Missing nodes that pods name, with the time when that was noticed. */
  const missing = new Map<string, number>();

  async function collect(): Promise<void> {
    const now = clock.now();
    const all = pods.list();
    const over = all.filter((pod) => isFinished(pod) && !isTerminating(pod)).sort(byAge);
    for (const pod of over.slice(0, Math.max(0, over.length - TERMINATED_MAX))) await remove(context, pod);
    const named = new Set(all.map((pod) => pod.spec.nodeName ?? '').filter((name) => name !== ''));
    for (const name of missing.keys()) if (!named.has(name) || nodes.get('', name)) missing.delete(name);
    for (const name of named) {
      if (nodes.get('', name) !== undefined) continue;
      const since = missing.get(name) ?? now;
      missing.set(name, since);
      if (now - since < QUARANTINE_MS || (await orNull(client.resource(NODES).get('', name))) !== null) continue;
      for (const pod of all.filter((each) => each.spec.nodeName === name)) await remove(context, pod, NODE_GONE);
    }
    // No kubelet will confirm the end of these pods.
    for (const pod of all.filter(isTerminating)) {
      if (!pod.spec.nodeName || isOutOfService(nodes.get('', pod.spec.nodeName))) await remove(context, pod);
    }
  }

  const queue = context.queue(NAME);
  queue.addAfter('all', EVERY_MS);
  return runController(context, {
    name: NAME,
    queue,
    sources: [reads(pods), reads(nodes)],
    async sync() {
      await collect();
      return EVERY_MS;
    },
  });
};

/** Whether an administrator has declared the node dead, and it does not contradict. */
function isOutOfService(node: Node | undefined): boolean {
  return node !== undefined && !isNodeReady(node) && (node.spec.taints ?? []).some(({ key }) => key === OUT_OF_SERVICE);
}

/** Deletes a pod at once. It is marked as failed first, so that controllers that count pods see its end. */
async function remove({ client, clock, log }: ControllerContext, pod: Pod, why?: typeof NODE_GONE): Promise<void> {
  const { namespace = '', name = '', uid = '' } = pod.metadata;
  if (!isFinished(pod)) {
    const observedGeneration = pod.metadata.generation ?? 0;
    const conditions =
      why &&
      withCondition(pod.status.conditions ?? [], { ...why, observedGeneration }, clock.now()).map((each) => ({
        ...each,
      }));
    const body = {
      metadata: { uid },
      status: { phase: 'Failed', observedGeneration, ...(conditions && { conditions }) },
    };
    await orNull(client.resource(PODS).patch(namespace, name, 'merge', body, { subresource: 'status' }));
  }
  log.info('pod deleted by the garbage collector', { pod: keyOf(pod) });
  await orNull(client.resource(PODS).delete(namespace, name, { gracePeriodSeconds: 0, preconditions: { uid } }));
}
