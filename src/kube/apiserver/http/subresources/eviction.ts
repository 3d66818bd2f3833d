/** pods/eviction: a deletion that PodDisruptionBudgets may refuse. Source: policy/v1 Eviction. */

import { ApiError, badRequest, internalError, tooManyRequests } from '../../../api/api-error.js';
import type { Eviction, Pod, PodDisruptionBudget } from '../../../api/api-types.js';
import { hasCondition, withCondition } from '../../../api/conditions.js';
import type { JsonObject } from '../../../api/object.js';
import { labelSelectorOf, matchesLabels } from '../../../api/selectors/selectors.js';
import { timeText } from '../../../api/time-text.js';
import type { Kind } from '../../kinds/kind.js';
import type { WriteContext } from '../../rest/resource.js';
import { serverContext } from '../../rest/server-user.js';
import type { ServerParts } from '../parts.js';
import { readAs } from '../read-object.js';
import { respond } from '../respond.js';
import { deleteRequest, writeContext } from '../write-query.js';
import { admitSubresource } from './admit.js';
import type { SubresourceHandler } from './subresource.js';

/** Maximum of evicted pods in a budget that its controller has not yet seen deleted. */
const DISRUPTED_MAX = 2000;
const VIOLATES = "Cannot evict pod as it would violate the pod's disruption budget.";
/** Tells controllers, as that of Jobs, that the pod itself did not fail. */
const DISRUPTED = {
  type: 'DisruptionTarget',
  status: 'True',
  reason: 'EvictionByEvictionAPI',
  message: 'Eviction API: evicting',
};
const EXHAUSTED = { type: 'DisruptionAllowed', status: 'False', reason: 'InsufficientPods', message: '' };

export function evictionHandler(parts: ServerParts): SubresourceHandler {
  return async (exchange, pods) => {
    const { info } = exchange;
    const eviction = await readAs<Eviction>(exchange, 'policy', 'v1', 'Eviction');
    const named = eviction.metadata?.name;
    if (named !== undefined && named !== info.name) {
      throw badRequest(`name in URL does not match name in Eviction object: ${JSON.stringify(named)}`);
    }
    const request = deleteRequest((eviction.deleteOptions as JsonObject | undefined) ?? null, new URLSearchParams());
    const context = writeContext(exchange, 'CreateOptions', request.dryRun);
    await admitSubresource(parts, exchange, pods, context, eviction);
    const resource = parts.resources.of(pods);
    const pod = (await resource.get(info.namespace, info.name)) as Pod;
    if (pod.metadata.deletionTimestamp === undefined && !isOver(pod)) await charge(parts, pod, context);
    // Admission has seen the eviction, and sees neither the new condition nor the deletion.
    const preconditions = { uid: pod.metadata.uid ?? '', ...request.options.preconditions };
    const marked = await parts
      .storeOf(pods)
      .update(info.namespace, info.name, (stored) => ({ object: disrupted(stored as Pod, parts.now()) }), {
        dryRun: context.dryRun,
        preconditions,
      });
    if (preconditions.resourceVersion) preconditions.resourceVersion = marked.metadata.resourceVersion ?? '';
    await resource.delete(context, info.namespace, info.name, { ...request.options, preconditions }, 'admitted');
    respond(exchange, 201, { kind: 'Status', apiVersion: 'v1', metadata: {}, status: 'Success', code: 201 });
  };
}

function disrupted(pod: Pod, now: number): Pod {
  return { ...pod, status: { ...pod.status, conditions: withCondition(pod.status.conditions, DISRUPTED, now) } };
}

/** Evicting a finished pod disrupts nothing, so it needs no budget. */
function isOver(pod: Pod): boolean {
  return ['Succeeded', 'Failed', 'Pending'].includes(pod.status.phase ?? '');
}

/** Charges one disruption to the pod's budget, if it has one. @throws ApiError 429, 500 */
async function charge(parts: ServerParts, pod: Pod, context: WriteContext): Promise<void> {
  const kind = parts.kinds.findResource('policy', 'poddisruptionbudgets') as Kind<PodDisruptionBudget> | undefined;
  if (kind === undefined) return;
  const namespace = pod.metadata.namespace ?? '';
  const budgets = await parts.resources.of(kind).list({ namespace });
  const mine = budgets.items.filter((pdb) => matchesLabels(labelSelectorOf(pdb.spec.selector), pod.metadata.labels));
  if (mine.length === 0) return;
  if (mine.length > 1) {
    throw internalError(
      'This pod has more than one PodDisruptionBudget, which the eviction subresource does not support.',
    );
  }
  const [budget] = mine as [PodDisruptionBudget];
  const name = budget.metadata.name!;
  if (isFree(budget, pod)) return;
  if (context.dryRun) return chargeTo(structuredClone(budget), pod, parts.now());
  // The store queues the writers of one key, so simultaneous evictions do not use up each other's attempts.
  await parts.resources
    .of(kind)
    .modify(serverContext('kube-apiserver'), namespace, name, 'status', (current) =>
      chargeTo(current, pod, parts.now()),
    )
    .catch((err) => {
      const isConflict = err instanceof ApiError && err.reason === 'Conflict';
      throw isConflict ? violation(`couldn't update PodDisruptionBudget "${name}" due to conflicts`, 10) : err;
    });
}

/** Whether the pod is not ready, and the budget lets such pods go without a charge. */
function isFree({ spec, status }: PodDisruptionBudget, pod: Pod): boolean {
  if (hasCondition(pod, 'Ready')) return false;
  const { currentHealthy = 0, desiredHealthy = 0 } = status;
  return spec.unhealthyPodEvictionPolicy === 'AlwaysAllow' || (currentHealthy >= desiredHealthy && desiredHealthy > 0);
}

/** Changes the budget's status in place. @throws ApiError 429, 403 */
function chargeTo({ metadata, status }: PodDisruptionBudget, pod: Pod, now: number): void {
  const { name, generation = 0 } = metadata;
  const { currentHealthy = 0, desiredHealthy = 0, disruptionsAllowed = 0, observedGeneration = 0 } = status;
  if (observedGeneration < generation) {
    throw violation(`The disruption budget ${name} is still being processed by the server.`, 10);
  }
  if (disruptionsAllowed <= 0) {
    throw violation(
      `The disruption budget ${name} needs ${desiredHealthy} healthy pods and has ${currentHealthy} currently`,
      0,
    );
  }
  const evicted = status.disruptedPods ?? {};
  if (Object.keys(evicted).length > DISRUPTED_MAX) {
    throw new ApiError(
      403,
      'Forbidden',
      `poddisruptionbudgets.policy "${name}" is forbidden: DisruptedPods map too big - too many evictions not confirmed by PDB controller`,
    );
  }
  status.disruptionsAllowed = disruptionsAllowed - 1;
  if (status.disruptionsAllowed === 0) {
    status.conditions = withCondition(status.conditions, { ...EXHAUSTED, observedGeneration }, now);
  }
  status.disruptedPods = { ...evicted, [pod.metadata.name!]: timeText(now) };
}

function violation(message: string, retryAfterSeconds: number): ApiError {
  return tooManyRequests(VIOLATES, retryAfterSeconds, [{ reason: 'DisruptionBudget', message }]);
}
