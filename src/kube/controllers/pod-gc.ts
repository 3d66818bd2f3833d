/**
 * Deletes pods that no other controller deletes: on nodes that no longer exist or are out of service, deleted before
 * they had a node, or finished and too many. Source: Kubernetes pod garbage collector.
 */

import type { Node, Pod } from '../api/api-types.js';
import { withCondition } from '../api/conditions.js';
import type { ControllerContext, StartController } from '../kit/index.js';
import { keyOf, NODES, orNull, PODS, reads } from '../kit/index.js';
import { runDuties, tryAll } from './failures.js';
import { isNodeReady } from './node-lifecycle/pace.js';
import { byAge, isFinished, isTerminating } from './pods.js';
import { deleteSeen, patchSeen } from './seen-objects.js';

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

  /** Returns the nodes that pods name, and that have been missing for the whole quarantine. */
  function longMissing(all: readonly Pod[]): string[] {
    const now = clock.now();
    const named = new Set(all.map((pod) => pod.spec.nodeName ?? '').filter((name) => name && !nodes.get('', name)));
    for (const name of missing.keys()) if (!named.has(name)) missing.delete(name);
    for (const name of named) if (!missing.has(name)) missing.set(name, now);
    return [...missing].filter(([, since]) => now - since >= QUARANTINE_MS).map(([name]) => name);
  }

  const queue = context.queue(NAME);
  queue.addAfter('all', EVERY_MS);
  return runDuties(context, {
    name: NAME,
    queue,
    sources: [reads(pods), reads(nodes)],
    async sync(_, failures) {
      const removeAll = (victims: readonly Pod[], why?: typeof NODE_GONE) =>
        failures.keep(tryAll(victims, (pod) => remove(context, pod, why)));
      const all = pods.list();
      const over = all.filter((pod) => isFinished(pod) && !isTerminating(pod)).sort(byAge);
      await removeAll(over.slice(0, Math.max(0, over.length - TERMINATED_MAX)));
      for (const name of longMissing(all)) {
        if ((await failures.keep(orNull(client.resource(NODES).get('', name)))) !== null) continue;
        const stranded = all.filter((pod) => pod.spec.nodeName === name);
        await removeAll(stranded, NODE_GONE);
      }
      // No kubelet will confirm the end of these pods.
      const hasNoKubelet = ({ spec }: Pod) => !spec.nodeName || isOutOfService(nodes.get('', spec.nodeName));
      await removeAll(all.filter(isTerminating).filter(hasNoKubelet));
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
  const pods = client.resource(PODS);
  if (!isFinished(pod)) {
    const observedGeneration = pod.metadata.generation ?? 0;
    const conditions =
      why &&
      withCondition(pod.status.conditions ?? [], { ...why, observedGeneration }, clock.now()).map((each) => ({
        ...each,
      }));
    const status = { phase: 'Failed', observedGeneration, ...(conditions && { conditions }) };
    await patchSeen(pods, pod, 'merge', { status }, { subresource: 'status' });
  }
  if (await deleteSeen(pods, pod, { gracePeriodSeconds: 0 })) {
    log.info('pod deleted by the garbage collector', { pod: keyOf(pod) });
  }
}
