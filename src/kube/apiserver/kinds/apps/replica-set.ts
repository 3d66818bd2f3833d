import type { ReplicaSet, ReplicationController } from '../../../api/api-types.js';
import type { CellColumn } from '../columns.js';
import { AGE, integer, NAME, SELECTOR, WORKLOAD_COLUMNS } from '../columns.js';
import { setTemplateDefaults } from '../core/pod/pod-defaults.js';
import { nameWarnings, templateWarnings } from '../core/pod/pod-warnings.js';
import { defineKind } from '../define.js';
import { dropGatedOfWorkload, SCALE, validateReplicaSpec, validateWorkloadStatus } from '../workload.js';

/** Shared with ReplicationControllers. */
export const REPLICA_COLUMNS: readonly CellColumn<ReplicaSet | ReplicationController>[] = [
  NAME,
  integer('Desired', 'Pods asked for.', ({ spec }) => spec.replicas ?? 0),
  integer('Current', 'Pods that are there.', ({ status }) => status.replicas),
  integer('Ready', 'Pods that are ready.', ({ status }) => status.readyReplicas ?? 0),
  AGE,
  ...WORKLOAD_COLUMNS,
];

export const replicaSetKind = defineKind<ReplicaSet>({
  group: 'apps',
  kind: 'ReplicaSet',
  shortNames: ['rs'],
  categories: ['all'],
  hasGeneration: true,
  scale: SCALE,
  setDefaults: ({ spec }) => setTemplateDefaults(spec.template),
  prepareForCreate(object) {
    // A Deployment that an earlier release stored may have such fields. It would not recognise a ReplicaSet without
    // them, and make new ones without end.
    const isOfDeployment = object.metadata.ownerReferences?.some(
      (owner) => owner.controller && owner.kind === 'Deployment',
    );
    if (!isOfDeployment) dropGatedOfWorkload(object);
  },
  prepareForUpdate: dropGatedOfWorkload,
  validate(object) {
    object.at('spec').notNegative('replicas', 'minReadySeconds');
    validateReplicaSpec(object.at('spec'));
  },
  validateUpdate: (object, old) => object.at('spec').at('selector').unchanged(old.spec.selector),
  validateStatusUpdate: validateWorkloadStatus,
  warnings: (object, old) => [...nameWarnings(object, old), ...templateWarnings(object, old, object.spec.template)],
  fieldSelectors: { 'status.replicas': ({ status }) => String(status.replicas) },
  columns: [...REPLICA_COLUMNS, SELECTOR],
});
