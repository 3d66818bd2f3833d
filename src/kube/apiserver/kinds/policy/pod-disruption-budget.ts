import type { PodDisruptionBudget } from '../../../api/api-types.js';
import { validateLabelSelector } from '../../../api/selectors/label-selector.js';
import { AGE, integer, NAME, text } from '../columns.js';
import { defineKind } from '../define.js';
import { validateConditions, validateHundredAtMost, validateIntOrPercent } from '../field-rules.js';

export const podDisruptionBudgetKind = defineKind<PodDisruptionBudget>({
  group: 'policy',
  kind: 'PodDisruptionBudget',
  shortNames: ['pdb'],
  nameRule: 'path-segment',
  hasGeneration: true,
  allowUnconditionalUpdate: false,
  validate(object) {
    const spec = object.at('spec');
    const { minAvailable, maxUnavailable } = spec.value;
    if (minAvailable !== undefined && maxUnavailable !== undefined) {
      spec.invalid('minAvailable and maxUnavailable cannot be both set');
    }
    for (const field of ['minAvailable', 'maxUnavailable'] as const) {
      validateIntOrPercent(spec.at(field));
      validateHundredAtMost(spec.at(field));
    }
    spec.at('unhealthyPodEvictionPolicy').oneOf(['AlwaysAllow', 'IfHealthyBudget']);
    spec.at('selector').run(validateLabelSelector);
  },
  validateStatusUpdate(object) {
    const status = object.at('status');
    validateConditions(status.at('conditions'));
    status.notNegative('disruptionsAllowed', 'currentHealthy', 'desiredHealthy', 'expectedPods');
  },
  columns: [
    NAME,
    text('Min Available', 'How many pods must stay available.', ({ spec }) => String(spec.minAvailable ?? 'N/A')),
    text('Max Unavailable', 'How many pods may be unavailable.', ({ spec }) => String(spec.maxUnavailable ?? 'N/A')),
    integer('Allowed Disruptions', 'How many pods may be evicted now.', ({ status }) => status.disruptionsAllowed),
    AGE,
  ],
});
