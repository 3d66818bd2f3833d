/** Deployment controller: replaces pods step by step when their template changes. */

import type { Pod, ReplicaSet } from '../../api/api-types.js';
import type { StartController } from '../../kit/index.js';
import { controllerOf, DEPLOYMENTS, keyOf, lookUp, on, PODS, REPLICA_SETS } from '../../kit/index.js';
import { Children } from '../children.js';
import { runDuties } from '../failures.js';
import { isFinished } from '../pods.js';
import { deadlineAt } from './conditions.js';
import { isRolling } from './numbers.js';
import { Rollout } from './rollout.js';

const NAME = 'deployment-controller';
const WORKERS = 5;
/** Added to the deadline, because timestamps are in whole seconds. */
const SLACK_MS = 1000;

export const startDeployments: StartController = (context) => {
  const { client, clock, informers } = context;
  const deployments = informers.of(DEPLOYMENTS);
  const sets = informers.of(REPLICA_SETS);
  const pods = informers.of(PODS);
  const children = new Children(context, { children: sets, owners: deployments, kind: 'Deployment' });
  const parts = {
    deployments: client.resource(DEPLOYMENTS),
    sets: client.resource(REPLICA_SETS),
    clock,
    recorder: context.recorder(NAME),
    podsOf: (set: ReplicaSet) => pods.byIndex('owner', set.metadata.uid ?? ''),
  };

  /** Returns the pod's Deployment if it has the strategy Recreate: new pods wait for the end of the last old one. */
  function recreatingOwnerOf(pod: Pod): string[] {
    const { namespace = '' } = pod.metadata;
    const set = controllerOf(pod);
    const owner = controllerOf(sets.get(namespace, set?.kind === 'ReplicaSet' ? set.name : '') ?? pod);
    const deployment = owner?.kind === 'Deployment' ? deployments.get(namespace, owner.name) : undefined;
    return deployment === undefined || isRolling(deployment) ? [] : [keyOf(deployment)];
  }

  return runDuties(context, {
    name: NAME,
    sources: [
      on(deployments),
      children,
      on(pods, (pod, { isDeleted }) => (isDeleted || isFinished(pod) ? recreatingOwnerOf(pod) : [])),
    ],
    workers: WORKERS,
    async sync(key, failures) {
      const deployment = lookUp(deployments, key);
      if (deployment === undefined) return undefined;
      const written = await new Rollout(parts, deployment, await children.claim(deployment, failures), failures).run();
      const deadline = deadlineAt(written, written.status.conditions ?? []);
      if (deadline === undefined || written.spec.paused === true) return undefined;
      return Math.max(SLACK_MS, deadline + SLACK_MS - clock.now());
    },
  });
};
