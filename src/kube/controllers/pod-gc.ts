/**
 * Deletes pods that no other controller deletes: on nodes that no longer exist, deleted before they had a node, or
 * finished and too many. Source: Kubernetes pod garbage collector.
 */

import type { Pod } from '../api/api-types.js';
import { withCondition } from '../api/conditions.js';
import type { ControllerContext, StartController } from '../kit/index.js';
import { keyOf, NODES, orNull, PODS, reads, runController } from '../kit/index.js';
import { byAge, isFinished, isTerminating } from './pods.js';

const NAME = 'pod-garbage-collector-controller';
const EVERY_MS = 20_000;
/** Time for which a node must be missing: it may be created again under the same name. */
const QUARANTINE_MS = 40_000;
const TERMINATED_MAX = 12_500;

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
      for (const pod of all.filter((each) => each.spec.nodeName === name)) {
        await fail(context, pod);
        await remove(context, pod);
      }
    }
    for (const pod of all) if (!pod.spec.nodeName && isTerminating(pod)) await remove(context, pod);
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

/** Marks the pod as failed, so that controllers that count pods see its end. */
async function fail({ client, clock }: ControllerContext, pod: Pod): Promise<void> {
  if (isFinished(pod)) return;
  const { namespace = '', name = '', uid = '' } = pod.metadata;
  const reason = 'DeletionByPodGC';
  const target = { type: 'DisruptionTarget', status: 'True', reason, message: 'PodGC: node no longer exists' };
  const conditions = withCondition(pod.status.conditions ?? [], target, clock.now()).map((each) => ({ ...each }));
  const body = { metadata: { uid }, status: { phase: 'Failed', conditions } };
  await orNull(client.resource(PODS).patch(namespace, name, 'merge', body, { subresource: 'status' }));
}

async function remove({ client, log }: ControllerContext, pod: Pod): Promise<void> {
  const { namespace = '', name = '', uid = '' } = pod.metadata;
  log.info('pod deleted by the garbage collector', { pod: keyOf(pod) });
  await orNull(client.resource(PODS).delete(namespace, name, { gracePeriodSeconds: 0, preconditions: { uid } }));
}
