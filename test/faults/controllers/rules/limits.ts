/** The rules of quotas and disruption budgets. */
import type { KubeObject } from '../../../../src/kube/api/object.js';
import type { History } from '../history.js';
import { conditionOf, isActive, isReady, SLOT, titleOf } from '../objects.js';
import type { Finding, Rule } from './rule.js';
import { NOT_APPLICABLE, wrongStatus } from './rule.js';

/** A deleted pod stops counting when its grace period has passed, even if its node never confirms that it has ended. */
function wrongUse(quota: KubeObject, history: History): Finding {
  const pods = history.all('Pod').filter(isActive);
  const truth: Record<string, number> = {
    pods: pods.length,
    [`requests.${SLOT}`]: pods.filter(({ spec }) => spec.containers[0].resources?.limits).length,
    persistentvolumeclaims: history.all('PersistentVolumeClaim').length,
  };
  const { used = {} } = quota.status;
  const name = Object.keys(quota.spec.hard).find((resource) => used[resource] !== String(truth[resource]));
  return name && `${titleOf(quota)} counts ${used[name]} for ${name} instead of ${truth[name]}`;
}

export const LIMIT_RULES: Rule[] = [
  {
    says: "A quota's use is true at the end, also while a node is lost",
    upstream: 'resourcequota: syncResourceQuota at each resync; pkg/quota/v1/evaluator/core: QuotaV1Pod',
    kind: 'ResourceQuota',
    afterFaults: wrongUse,
    atEnd: wrongUse,
  },
  {
    says: 'A disruption budget ends with a true count of its healthy pods, and allows only the evictions that they leave',
    upstream: 'disruption: trySync and countHealthyPods',
    kind: 'PodDisruptionBudget',
    atEnd(budget, history) {
      // Kubernetes keeps the old numbers if it cannot find the scale of a pod's controller.
      if (conditionOf(budget, 'DisruptionAllowed')?.reason === 'SyncFailed') return NOT_APPLICABLE;
      const { selector, minAvailable } = budget.spec;
      const pods = history.all('Pod').filter(({ metadata }) => metadata.labels?.tier === selector.matchLabels.tier);
      const currentHealthy = pods.filter((pod) => isActive(pod) && isReady(pod)).length;
      return wrongStatus(budget, {
        currentHealthy,
        observedGeneration: budget.metadata.generation,
        ...(minAvailable !== undefined && { disruptionsAllowed: Math.max(0, currentHealthy - minAvailable) }),
      });
    },
  },
];
