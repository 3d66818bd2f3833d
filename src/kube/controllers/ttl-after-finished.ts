/** Deletes Jobs some time after they have ended. Source: Kubernetes TTL-after-finished. */

import type { Job } from '../api/api-types.js';
import { conditionOf } from '../api/conditions.js';
import type { StartController } from '../kit/index.js';
import { JOBS, keyOf, on, orNull, runController, splitKey } from '../kit/index.js';
import { deleteSeen } from './seen-objects.js';

/** Returns when the Job is to be deleted in ms, or undefined if it may stay. */
export function expiryOf(job: Job): number | undefined {
  const ttl = job.spec.ttlSecondsAfterFinished;
  if (ttl === undefined || ttl === null || job.metadata.deletionTimestamp !== undefined) return undefined;
  for (const type of ['Complete', 'Failed']) {
    const condition = conditionOf(job, type);
    if (condition?.status === 'True') return Date.parse(condition.lastTransitionTime ?? '') + ttl * 1000;
  }
  return undefined;
}

export const startTtlAfterFinished: StartController = (context) => {
  const { clock } = context;
  const client = context.client.resource(JOBS);
  return runController(context, {
    name: 'ttl-after-finished-controller',
    sources: [on(context.informers.of(JOBS), (job) => (expiryOf(job) === undefined ? [] : [keyOf(job)]))],
    workers: 2,
    async sync(key) {
      const { namespace, name } = splitKey(key);
      // Read the Job live, because its TTL may just have been extended.
      const job = await orNull(client.get(namespace, name));
      const at = job === null ? undefined : expiryOf(job);
      if (job === null || at === undefined) return undefined;
      const wait = at - clock.now();
      if (wait > 0) return wait;
      await deleteSeen(client, job, { propagationPolicy: 'Foreground', ifUnchanged: true });
      return undefined;
    },
  });
};
