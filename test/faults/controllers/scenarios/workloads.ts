/** Draws the objects that the user creates. */
import fc from 'fast-check';
import { among, between } from './arbitraries.js';

export const readiness = among('soon', 'soon', 'late', 'never');
const minReadySeconds = among(0, 3);
const revisionHistoryLimit = among(10, 10, 0);
const rolling = <const T>(rollingUpdate: T) => ({ type: 'RollingUpdate', rollingUpdate });

const deployment = fc.record({
  replicas: between(1, 4),
  minReadySeconds,
  revisionHistoryLimit,
  strategy: among<object>(
    rolling({ maxSurge: 1, maxUnavailable: 0 }),
    rolling({ maxSurge: 2, maxUnavailable: 0 }),
    rolling({ maxSurge: 0, maxUnavailable: 1 }),
    rolling({ maxSurge: 1, maxUnavailable: 1 }),
    rolling({ maxSurge: '25%', maxUnavailable: '25%' }),
    { type: 'Recreate' },
  ),
});

const statefulSet = fc.record({
  replicas: between(1, 3),
  minReadySeconds,
  revisionHistoryLimit,
  podManagementPolicy: among('OrderedReady', 'Parallel'),
  updateStrategy: among<object>({}, {}, rolling({ partition: 1 }), { type: 'OnDelete' }),
});

const daemonSet = fc.record({
  minReadySeconds,
  revisionHistoryLimit,
  updateStrategy: among<object>({}, {}, rolling({ maxUnavailable: 2 }), rolling({ maxSurge: 1, maxUnavailable: 0 }), {
    type: 'OnDelete',
  }),
});

export const job = fc
  .tuple(
    fc.record({ parallelism: between(1, 3), backoffLimit: among(6, 1, 0) }),
    among<object>(
      { completions: 3 },
      {},
      { completions: 3, completionMode: 'Indexed' },
      { completions: 2, completionMode: 'Indexed', backoffLimitPerIndex: 1 },
    ),
    among<object>(
      {},
      { podReplacementPolicy: 'Failed' },
      { podFailurePolicy: { rules: [{ action: 'Ignore', onPodConditions: [{ type: 'DisruptionTarget' }] }] } },
    ),
    among<object>({}, { activeDeadlineSeconds: 15 }),
    among<object>({}, {}, {}, { ttlSecondsAfterFinished: 0 }, { ttlSecondsAfterFinished: 20 }),
  )
  .map((parts): object => Object.assign({}, ...parts));

const cronJob = fc.record({
  schedule: among('* * * * *', '* * * * *', '*/2 * * * *'),
  concurrencyPolicy: among('Allow', 'Forbid', 'Replace'),
  successfulJobsHistoryLimit: among(3, 0),
  jobTemplate: fc.record({ spec: among<object>({}, {}, { ttlSecondsAfterFinished: 0 }) }),
});

/** Some volumes suit no claim until they are corrected. */
const volume = among<object>(
  {},
  {},
  { persistentVolumeReclaimPolicy: 'Delete' },
  { storageClassName: 'typo' },
  { capacity: { storage: '1Mi' } },
);

/** A workload is any object that the user creates from a manifest. */
export interface Workload {
  readonly kind:
    | ('Deployment' | 'ReplicaSet' | 'StatefulSet' | 'DaemonSet' | 'Job' | 'CronJob' | 'Widget')
    | ('PersistentVolume' | 'PersistentVolumeClaim' | 'ResourceQuota' | 'PodDisruptionBudget');
  readonly spec: object;
  readonly readiness: 'soon' | 'late' | 'never';
  /** Gives each pod a claim: that of an ephemeral volume, or else one from the template of a StatefulSet. */
  readonly storage?: { readonly className: 'immediate' | 'waiting'; readonly isEphemeral: boolean };
}

const workloadOf = (kind: Workload['kind'], spec: fc.Arbitrary<object>): fc.Arbitrary<Workload> =>
  fc.record({ kind: fc.constant(kind), spec, readiness: among('soon', 'soon', 'soon', 'late', 'never') });

export const WORKLOADS = {
  Deployment: workloadOf('Deployment', deployment),
  ReplicaSet: workloadOf('ReplicaSet', fc.record({ replicas: between(1, 3), minReadySeconds })),
  StatefulSet: workloadOf('StatefulSet', statefulSet),
  DaemonSet: workloadOf('DaemonSet', daemonSet),
  Job: workloadOf('Job', job),
  /** A Widget is a custom resource that owns ConfigMaps. */
  Widget: workloadOf('Widget', fc.record({ configMaps: between(1, 3) })),
  CronJob: workloadOf('CronJob', cronJob),
};
export const workload = fc.oneof(...Object.values(WORKLOADS));

export const disk = workloadOf('PersistentVolume', volume);
export const claim = workloadOf('PersistentVolumeClaim', fc.constant({}));
export const quota = workloadOf('ResourceQuota', fc.record({ hard: fc.record({ pods: among(100, 2, 1) }) }));
export const budget = workloadOf('PodDisruptionBudget', among<object>({ minAvailable: 1 }, { maxUnavailable: 1 }));

function withStorage(workloads: fc.Arbitrary<Workload>, { isEphemeral }: { isEphemeral: boolean }) {
  return fc
    .tuple(workloads, among('immediate', 'waiting'))
    .map(([drawn, className]): Workload => ({ ...drawn, storage: { className, isEphemeral } }));
}

/** The policy `whenScaled` is left out: with it, a deletion with Foreground may never end on Kubernetes either. */
const claimingSet = fc
  .tuple(statefulSet, among('Retain', 'Delete'))
  .map(([spec, whenDeleted]) => ({ ...spec, persistentVolumeClaimRetentionPolicy: { whenDeleted } }));
export const workloadWithClaims = fc.oneof(
  withStorage(WORKLOADS.Job, { isEphemeral: true }),
  withStorage(fc.oneof(WORKLOADS.ReplicaSet, WORKLOADS.StatefulSet), { isEphemeral: true }),
  withStorage(workloadOf('StatefulSet', claimingSet), { isEphemeral: false }),
);
