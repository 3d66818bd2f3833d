/** Job controller: runs pods until enough have succeeded. Source: Kubernetes Jobs. */

import type { Job, Pod } from '../../api/api-types.js';
import type { StartController } from '../../kit/index.js';
import { controllerOf, JOBS, keyOf, lookUp, on, orNull, PODS, runController, splitKey } from '../../kit/index.js';
import { runDuties } from '../failures.js';
import { isJobFinished, JobSync } from './sync.js';
import { isTracked } from './tally.js';

const NAME = 'job-controller';
const WORKERS = 5;

export const startJobs: StartController = (context) => {
  const jobs = context.informers.of(JOBS);
  const pods = context.informers.of(PODS);
  const queue = context.queue('job');
  const sync = new JobSync(context, queue);
  const ownerOf = (pod: Pod): Job | undefined => {
    const ref = controllerOf(pod);
    const job = ref?.kind === 'Job' ? jobs.get(pod.metadata.namespace ?? '', ref.name) : undefined;
    return job?.metadata.uid === ref?.uid ? job : undefined;
  };
  /** Whether no Job will count the pod any more. Our finalizer must not block its deletion then. */
  const isOrphan = (pod: Pod): boolean => {
    const job = ownerOf(pod);
    return isTracked(pod) && (job === undefined || isJobFinished(job));
  };
  const counting = runDuties(context, {
    name: NAME,
    queue,
    sources: sync.sources,
    workers: WORKERS,
    sync: (key, failures) => sync.sync(key, failures),
  });
  const releasing = runController(context, {
    name: NAME,
    queue: context.queue('job_orphan_pod'),
    sources: [
      on(jobs, ({ metadata }, { isDeleted }) =>
        isDeleted
          ? pods
              .byIndex('owner', metadata.uid ?? '')
              .filter(isOrphan)
              .map(keyOf)
          : [],
      ),
      on(pods, (pod, { isDeleted }) => (!isDeleted && isOrphan(pod) ? [keyOf(pod)] : [])),
    ],
    async sync(key) {
      const pod = lookUp(pods, key);
      if (pod === undefined || !isTracked(pod)) return;
      const ref = controllerOf(pod);
      if (ref !== undefined && ref.kind !== 'Job') return;
      if (ref !== undefined) {
        // Informers of pods and Jobs have no common order, so a Job that is not in ours may exist: read it live.
        const { namespace } = splitKey(key);
        const job = ownerOf(pod) ?? (await orNull(context.client.resource(JOBS).get(namespace, ref.name)));
        if (job?.metadata.uid === ref.uid && !isJobFinished(job)) return;
      }
      await sync.release(pod);
    },
  });
  return {
    name: NAME,
    async stop() {
      await Promise.all([counting.stop(), releasing.stop()]);
    },
  };
};
