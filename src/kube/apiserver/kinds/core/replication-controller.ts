import type { ReplicationController } from '../../../api/api-types.js';
import { labelSelectorOfMap, matchesLabels, printLabelSelector } from '../../../api/selectors/label-selector.js';
import { REPLICA_COLUMNS } from '../apps/replica-set.js';
import { labelsText, selectorColumn } from '../columns.js';
import { defineKind } from '../define.js';
import { notSelected, SCALE, validateAlwaysTemplate } from '../workload.js';
import { setTemplateDefaults } from './pod/pod-defaults.js';
import { templateWarnings } from './pod/pod-warnings.js';

const isEmpty = (map: object = {}) => Object.keys(map).length === 0;

/** Predecessor of ReplicaSets, with a plain map as selector, which defaults to the template's labels. */
export const replicationControllerKind = defineKind<ReplicationController>({
  kind: 'ReplicationController',
  shortNames: ['rc'],
  categories: ['all'],
  storageDir: 'controllers',
  hasGeneration: true,
  defaultPropagation: 'Orphan',
  scale: { ...SCALE, selector: ({ spec }) => printLabelSelector(labelSelectorOfMap(spec.selector)) },
  setDefaults({ metadata, spec }) {
    const labels = spec.template?.metadata.labels;
    if (!isEmpty(labels)) {
      if (isEmpty(spec.selector)) spec.selector = { ...labels };
      if (isEmpty(metadata.labels)) metadata.labels = { ...labels };
    }
    setTemplateDefaults(spec.template);
  },
  validate(object) {
    const spec = object.at('spec');
    const { selector, template } = spec.value;
    spec.notNegative('replicas', 'minReadySeconds');
    if (isEmpty(selector)) spec.at('selector').required();
    if (!template) return spec.at('template').required();
    if (spec.errorCount === 0 && !matchesLabels(labelSelectorOfMap(selector), template.metadata.labels)) {
      notSelected(spec.at('template'));
    }
    validateAlwaysTemplate(spec.at('template').with(template));
  },
  warnings: (object, old) => templateWarnings(object, old, object.spec.template),
  fieldSelectors: { 'status.replicas': ({ status }) => String(status.replicas) },
  columns: [...REPLICA_COLUMNS, selectorColumn(({ spec }) => labelsText(spec.selector))],
});
