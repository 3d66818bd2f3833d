import type { Deployment, DeploymentStrategy } from '../../../api/api-types.js';
import { AGE, NAME, SELECTOR, text, WORKLOAD_COLUMNS } from '../columns.js';
import { setTemplateDefaults } from '../core/pod/pod-defaults.js';
import { nameWarnings, templateWarnings } from '../core/pod/pod-warnings.js';
import { defineKind } from '../define.js';
import type { Field } from '../field.js';
import { isZero, validateHundredAtMost, validateIntOrPercent } from '../field-rules.js';
import {
  dropGatedOfWorkload,
  SCALE,
  validateReplicaSpec,
  validateStrategyType,
  validateWorkloadStatus,
} from '../workload.js';

function validateStrategy(strategy: Field<DeploymentStrategy>): void {
  validateStrategyType(strategy, ['Recreate', 'RollingUpdate']);
  const { type, rollingUpdate } = strategy.value;
  const rolling = strategy.at('rollingUpdate');
  if (type === 'Recreate' && rollingUpdate) {
    rolling.forbidden("may not be specified when strategy `type` is 'Recreate'");
  }
  if (type !== 'RollingUpdate') return;
  const unavailable = rolling.at('maxUnavailable');
  validateIntOrPercent(unavailable);
  validateIntOrPercent(rolling.at('maxSurge'));
  if (isZero(unavailable.value) && isZero(rollingUpdate?.maxSurge)) {
    unavailable.invalid('may not be 0 when `maxSurge` is 0');
  }
  validateHundredAtMost(unavailable);
}

export const deploymentKind = defineKind<Deployment>({
  group: 'apps',
  kind: 'Deployment',
  shortNames: ['deploy'],
  categories: ['all'],
  hasGeneration: true,
  countsAnnotations: true,
  scale: SCALE,
  setDefaults({ spec }) {
    if (spec.strategy.type === 'RollingUpdate') {
      spec.strategy.rollingUpdate ??= {};
      spec.strategy.rollingUpdate.maxUnavailable ??= '25%';
      spec.strategy.rollingUpdate.maxSurge ??= '25%';
    }
    setTemplateDefaults(spec.template);
  },
  prepareForCreate: (object) => dropGatedOfWorkload(object),
  prepareForUpdate: dropGatedOfWorkload,
  validate(object) {
    const spec = object.at('spec');
    spec.notNegative('replicas', 'minReadySeconds', 'revisionHistoryLimit', 'progressDeadlineSeconds');
    validateReplicaSpec(spec);
    validateStrategy(spec.at('strategy'));
    const deadline = spec.at('progressDeadlineSeconds');
    if (deadline.value !== undefined && deadline.value <= (spec.value.minReadySeconds ?? 0)) {
      deadline.invalid('must be greater than minReadySeconds');
    }
  },
  validateUpdate: (object, old) => object.at('spec').at('selector').unchanged(old.spec.selector),
  validateStatusUpdate: validateWorkloadStatus,
  warnings: (object, old) => [...nameWarnings(object, old), ...templateWarnings(object, old, object.spec.template)],
  columns: [
    NAME,
    text('Ready', 'Pods that are ready, of those asked for.', ({ spec, status }) => {
      return `${status.readyReplicas ?? 0}/${spec.replicas ?? 0}`;
    }),
    text('Up-to-date', 'Pods made of the present template.', ({ status }) => String(status.updatedReplicas ?? 0)),
    text('Available', 'Pods that have been ready for long enough.', ({ status }) => {
      return String(status.availableReplicas ?? 0);
    }),
    AGE,
    ...WORKLOAD_COLUMNS,
    SELECTOR,
  ],
});
