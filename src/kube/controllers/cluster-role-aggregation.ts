/** Fills ClusterRoles that have an aggregationRule with the rules of all ClusterRoles that it selects. */
import { isDeepStrictEqual } from 'node:util';
import type { ClusterRole, PolicyRule } from '../api/api-types.js';
import { labelSelectorOf, matchesLabels } from '../api/selectors/label-selector.js';
import type { StartController } from '../kit/index.js';
import { CLUSTER_ROLES, on, runController } from '../kit/index.js';

export const startClusterRoleAggregation: StartController = (context) => {
  const roles = context.informers.of(CLUSTER_ROLES);
  const aggregates = () => roles.list().filter((role) => role.aggregationRule != null);
  return runController(context, {
    name: 'clusterrole-aggregation-controller',
    // A changed role may have joined or left any aggregate, so all of them are checked: there are few.
    sources: [on(roles, () => aggregates().map(({ metadata }) => metadata.name ?? ''))],
    async sync(name) {
      const role = roles.get('', name);
      if (role?.aggregationRule == null) return;
      const rules = aggregatedRules(role, roles.list());
      if (isDeepStrictEqual(role.rules ?? [], rules)) return;
      await context.client.resource(CLUSTER_ROLES).update('', { ...role, rules });
    },
  });
};

/** Returns the rules of all selected roles without duplicates, roles ordered by name. */
function aggregatedRules(aggregate: ClusterRole, all: readonly ClusterRole[]): PolicyRule[] {
  const roles = [...all].sort((a, b) => ((a.metadata.name ?? '') < (b.metadata.name ?? '') ? -1 : 1));
  const rules = new Map<string, PolicyRule>();
  for (const selector of (aggregate.aggregationRule?.clusterRoleSelectors ?? []).map(labelSelectorOf)) {
    for (const role of roles) {
      if (role.metadata.name === aggregate.metadata.name || !matchesLabels(selector, role.metadata.labels)) continue;
      for (const rule of role.rules ?? []) rules.set(JSON.stringify(rule), rule);
    }
  }
  return [...rules.values()];
}
