import { getOwn } from '../../../../base/util/objects/own.js';
import type { ReplicationController } from '../../../api/api-types.js';
import { labelSelectorOfMap, printLabelSelector } from '../../../api/selectors/label-selector.js';
import { REPLICA_COLUMNS } from '../apps/replica-set.js';
import { labelsText, selectorColumn } from '../columns.js';
import { defineKind } from '../define.js';
import {
  dropGatedOfWorkload,
  notSelected,
  SCALE,
  validateAlwaysTemplate,
  validateWorkloadStatus,
} from '../workload.js';
import { setTemplateDefaults } from './pod/pod-defaults.js';
import { nameWarnings, templateWarnings } from './pod/pod-warnings.js';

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
  prepareForCreate: (object) => dropGatedOfWorkload(object),
  prepareForUpdate: dropGatedOfWorkload,
  validate(object) {
    const spec = object.at('spec');
    const { selector, template } = spec.value;
    spec.notNegative('replicas', 'minReadySeconds');
    if (isEmpty(selector)) spec.at('selector').required();
    if (!template) return spec.at('template').required();
    if (Object.entries(selector ?? {}).some(([key, value]) => getOwn(template.metadata.labels, key) !== value)) {
      notSelected(spec.at('template'));
    }
    validateAlwaysTemplate(spec.at('template').with(template), 'ReplicationController');
  },
  validateStatusUpdate: validateWorkloadStatus,
  // An update is warned of the template that it replaces, as in Kubernetes.
  warnings: (object, old) => [
    ...nameWarnings(object, old),
    ...templateWarnings(object, old, (old ?? object).spec.template),
  ],
  fieldSelectors: { 'status.replicas': ({ status }) => String(status.replicas) },
  columns: [...REPLICA_COLUMNS, selectorColumn(({ spec }) => labelsText(spec.selector))],
});
