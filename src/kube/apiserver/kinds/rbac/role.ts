import type { ClusterRole, PolicyRule, Role } from '../../../api/api-types.js';
import { validateLabelSelector } from '../../../api/selectors/label-selector.js';
import { CREATED_AT, NAME } from '../columns.js';
import { defineKind } from '../define.js';
import type { Field } from '../field.js';

function validateRule(rule: Field<PolicyRule>, isNamespaced: boolean): void {
  const { nonResourceURLs = [], apiGroups = [], resources = [], resourceNames = [] } = rule.value;
  rule.at('verbs').notEmpty('verbs must contain at least one value');
  if (nonResourceURLs.length === 0) {
    rule.at('apiGroups').notEmpty('resource rules must supply at least one api group');
    return rule.at('resources').notEmpty('resource rules must supply at least one resource');
  }
  const urls = rule.at('nonResourceURLs');
  if (isNamespaced) urls.invalid('namespaced rules cannot apply to non-resource URLs');
  if ([...apiGroups, ...resources, ...resourceNames].length > 0) {
    urls.invalid('rules cannot apply to both regular resources and non-resource URLs');
  }
}

const common = {
  group: 'rbac.authorization.k8s.io',
  nameRule: 'path-segment',
  allowCreateOnUpdate: true,
  columns: [NAME, CREATED_AT],
} as const;

export const roleKind = defineKind<Role>({
  ...common,
  kind: 'Role',
  validate(role) {
    for (const rule of role.at('rules').items()) validateRule(rule, true);
  },
});

export const clusterRoleKind = defineKind<ClusterRole>({
  ...common,
  kind: 'ClusterRole',
  namespaced: false,
  validate(role) {
    for (const rule of role.at('rules').items()) validateRule(rule, false);
    const selectors = role.at('aggregationRule').at('clusterRoleSelectors');
    if (!role.value.aggregationRule) return;
    selectors.notEmpty('at least one clusterRoleSelector required if aggregationRule is non-nil');
    for (const selector of selectors.items()) {
      const { errorCount } = selector;
      selector.run(validateLabelSelector);
      if (selector.errorCount > errorCount) selector.invalid('invalid label selector.', null);
    }
  },
});
