import type { DaemonSet, DaemonSetUpdateStrategy } from '../../../api/api-types.js';
import { equalJson } from '../../../api/json-value.js';
import { AGE, integer, labelsText, NAME, SELECTOR, text, WORKLOAD_COLUMNS } from '../columns.js';
import { setTemplateDefaults } from '../core/pod/pod-defaults.js';
import { templateWarnings } from '../core/pod/pod-warnings.js';
import { defineKind } from '../define.js';
import type { Field } from '../field.js';
import { isZero, validateHundredAtMost, validateIntOrPercent } from '../field-rules.js';
import {
  dropGatedOfWorkload,
  validateAlwaysTemplate,
  validateSelector,
  validateStrategyType,
  validateWorkloadStatus,
} from '../workload.js';

const TEMPLATE_GENERATION = 'deprecated.daemonset.template.generation';

function templateGeneration({ metadata }: DaemonSet): number {
  return Number(metadata.annotations?.[TEMPLATE_GENERATION] ?? '0') || 0;
}

function setTemplateGeneration({ metadata }: DaemonSet, generation: number): void {
  metadata.annotations ??= {};
  metadata.annotations[TEMPLATE_GENERATION] = String(generation);
}

function validateStrategy(strategy: Field<DaemonSetUpdateStrategy>): void {
  validateStrategyType(strategy, ['RollingUpdate', 'OnDelete']);
  const { type, rollingUpdate } = strategy.value;
  if (type !== 'RollingUpdate' || !rollingUpdate) return;
  const unavailable = strategy.at('rollingUpdate').at('maxUnavailable');
  const surge = strategy.at('rollingUpdate').at('maxSurge');
  for (const amount of [unavailable, surge]) {
    validateIntOrPercent(amount);
    validateHundredAtMost(amount);
  }
  const hasSurge = !isZero(surge.value);
  if (isZero(unavailable.value)) {
    if (!hasSurge) unavailable.required('cannot be 0 when maxSurge is 0');
  } else if (hasSurge) surge.invalid('may not be set when maxUnavailable is non-zero');
}

export const daemonSetKind = defineKind<DaemonSet>({
  group: 'apps',
  kind: 'DaemonSet',
  shortNames: ['ds'],
  categories: ['all'],
  hasGeneration: true,
  setDefaults(object) {
    const { spec } = object;
    // Set before managers are recorded: a writer who leaves the annotation out owns it, as on a cluster.
    setTemplateGeneration(object, templateGeneration(object));
    if (spec.updateStrategy.type === 'RollingUpdate') {
      spec.updateStrategy.rollingUpdate ??= {};
      spec.updateStrategy.rollingUpdate.maxUnavailable ??= 1;
      spec.updateStrategy.rollingUpdate.maxSurge ??= 0;
    }
    setTemplateDefaults(spec.template);
  },
  prepareForCreate(object) {
    dropGatedOfWorkload(object);
    if (templateGeneration(object) < 1) setTemplateGeneration(object, 1);
  },
  prepareForUpdate(object, old) {
    dropGatedOfWorkload(object, old);
    const changed = !equalJson(object.spec.template, old.spec.template);
    setTemplateGeneration(object, templateGeneration(old) + (changed ? 1 : 0));
  },
  prepareForStatusUpdate: (object, old) => setTemplateGeneration(object, templateGeneration(old)),
  validate(object) {
    const spec = object.at('spec');
    spec.notNegative('minReadySeconds', 'revisionHistoryLimit');
    validateSelector(spec, 'daemonset');
    validateAlwaysTemplate(spec.at('template'), 'DaemonSet');
    validateStrategy(spec.at('updateStrategy'));
  },
  validateUpdate: (object, old) => object.at('spec').at('selector').unchanged(old.spec.selector),
  validateStatusUpdate: validateWorkloadStatus,
  warnings: (object, old) =>
    old && equalJson(object.spec.template, old.spec.template)
      ? []
      : templateWarnings(object, old, object.spec.template),
  columns: [
    NAME,
    integer('Desired', 'Nodes that should have a pod of it.', ({ status }) => status.desiredNumberScheduled),
    integer('Current', 'Nodes that have one.', ({ status }) => status.currentNumberScheduled),
    integer('Ready', 'Pods that are ready.', ({ status }) => status.numberReady),
    integer('Up-to-date', 'Pods made of the present template.', ({ status }) => status.updatedNumberScheduled ?? 0),
    integer('Available', 'Pods that have been ready for long enough.', ({ status }) => status.numberAvailable ?? 0),
    text('Node Selector', 'Labels of the nodes that are meant.', ({ spec }) => {
      return labelsText(spec.template.spec.nodeSelector);
    }),
    AGE,
    ...WORKLOAD_COLUMNS,
    SELECTOR,
  ],
});
