import type { StorageClass, TopologySelectorTerm, VolumeAttributesClass } from '../../../api/api-types.js';
import { equalJson } from '../../../api/json-value.js';
import { checkQualifiedName } from '../../../api/names.js';
import { AGE, flag, NAME, nameOrDefault, text, UNSET } from '../columns.js';
import { labelWarnings } from '../core/pod/pod-warnings.js';
import { defineKind } from '../define.js';
import type { Field } from '../field.js';

const PARAMETERS_MAX = 512;
const PARAMETERS_BYTES_MAX = 256 * 1024;

function validateParameters(parameters: Field<Record<string, string> | undefined>): void {
  const entries = Object.entries(parameters.value ?? {});
  if (entries.length > PARAMETERS_MAX) return parameters.tooLong(PARAMETERS_MAX);
  if (entries.some(([key]) => key === '')) parameters.invalid('field can not be empty.', '');
  const bytes = entries.reduce((sum, [key, value]) => sum + Buffer.byteLength(key) + Buffer.byteLength(value), 0);
  if (bytes > PARAMETERS_BYTES_MAX) parameters.tooLong(PARAMETERS_BYTES_MAX);
}

function validateTopology(term: Field<TopologySelectorTerm>): void {
  const keys = new Set();
  for (const expression of term.at('matchLabelExpressions').items()) {
    expression.at('key').matches(checkQualifiedName);
    expression.at('key').once(keys);
    expression.at('values').notEmpty();
    const values = new Set();
    for (const value of expression.at('values').items()) value.once(values);
  }
}

export const storageClassKind = defineKind<StorageClass>({
  group: 'storage.k8s.io',
  kind: 'StorageClass',
  shortNames: ['sc'],
  namespaced: false,
  deleteReturnsObject: true,
  validate(object) {
    object.at('provisioner').mandatory((name) => checkQualifiedName(name.toLowerCase()));
    if (object.value.reclaimPolicy) object.at('reclaimPolicy').oneOf(['Delete', 'Retain']);
    object.at('volumeBindingMode').oneOf(['Immediate', 'WaitForFirstConsumer']);
    validateParameters(object.at('parameters'));
    // Kubernetes takes an empty term for a duplicate.
    const terms = new Set(['[]']);
    for (const term of object.at('allowedTopologies').items()) {
      validateTopology(term);
      const { matchLabelExpressions: all = [] } = term.value;
      const meaning = new Map(all.map(({ key, values }) => [key, [...new Set(values)].sort()]));
      term.at('matchLabelExpressions').once(terms, JSON.stringify([...meaning].sort()));
    }
  },
  validateUpdate(object, old) {
    for (const name of ['parameters', 'provisioner', 'reclaimPolicy', 'volumeBindingMode'] as const) {
      object.at(name).unchanged(old[name]);
    }
  },
  warnings: ({ allowedTopologies = [] }) =>
    allowedTopologies.flatMap(({ matchLabelExpressions = [] }, i) =>
      matchLabelExpressions.flatMap(({ key }, j) =>
        labelWarnings(`allowedTopologies[${i}].matchLabelExpressions[${j}].key`, key),
      ),
    ),
  columns: [
    nameOrDefault('storageclass.kubernetes.io/is-default-class', 'storageclass.beta.kubernetes.io/is-default-class'),
    text('Provisioner', 'Who makes the volumes.', ({ provisioner }) => provisioner),
    text('ReclaimPolicy', 'What becomes of a volume after its claim.', ({ reclaimPolicy }) => reclaimPolicy ?? UNSET),
    text('VolumeBindingMode', 'When a claim gets its volume.', ({ volumeBindingMode }) => volumeBindingMode ?? UNSET),
    flag('AllowVolumeExpansion', 'Claims may grow.', ({ allowVolumeExpansion }) => allowVolumeExpansion === true),
    AGE,
  ],
});

export const volumeAttributesClassKind = defineKind<VolumeAttributesClass>({
  group: 'storage.k8s.io',
  kind: 'VolumeAttributesClass',
  shortNames: ['vac'],
  namespaced: false,
  deleteReturnsObject: true,
  validate(object) {
    object.at('driverName').mandatory((name) => checkQualifiedName(name.toLowerCase()));
    validateParameters(object.at('parameters'));
    if (!object.value.parameters) object.at('parameters').required('must contain at least one key/value pair');
  },
  validateUpdate(object, old) {
    for (const field of ['driverName', 'parameters'] as const) {
      if (!equalJson(object.value[field], old[field])) object.at(field).forbidden(`updates to ${field} are forbidden.`);
    }
  },
  columns: [NAME, text('DriverName', 'Driver that reads the parameters.', ({ driverName }) => driverName), AGE],
});
