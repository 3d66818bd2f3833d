/** What fast-check draws. It shrinks each choice towards its first value. */
import fc from 'fast-check';

type Drawn<A> = A extends fc.Arbitrary<infer T> ? T : never;

const among = <const T>(...values: T[]): fc.Arbitrary<T> => fc.constantFrom(...values);
const between = (min: number, max: number) => fc.integer({ min, max });
const weighted = <T>(weight: number, arbitrary: fc.Arbitrary<T>) => ({ weight, arbitrary });

const readiness = among('soon', 'soon', 'late', 'never');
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

const job = fc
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
  )
  .map((parts): object => Object.assign({}, ...parts));

const workloadOf = <const K>(kind: K, spec: fc.Arbitrary<object>) =>
  fc.record({ kind: fc.constant(kind), spec, readiness: among('soon', 'soon', 'soon', 'late', 'never') });

const WORKLOADS = {
  Deployment: workloadOf('Deployment', deployment),
  ReplicaSet: workloadOf('ReplicaSet', fc.record({ replicas: between(1, 3), minReadySeconds })),
  StatefulSet: workloadOf('StatefulSet', statefulSet),
  DaemonSet: workloadOf('DaemonSet', daemonSet),
  Job: workloadOf('Job', job),
  /** A Widget is a custom resource that owns ConfigMaps. */
  Widget: workloadOf('Widget', fc.record({ configMaps: between(1, 3) })),
};
const workload = fc.oneof(...Object.values(WORKLOADS));

const action = <const D, T extends object>(weight: number, does: D, fields: { [K in keyof T]: fc.Arbitrary<T[K]> }) =>
  weighted(
    weight,
    fc.record({ does: fc.constant(does), ...fields }) as fc.Arbitrary<unknown> as fc.Arbitrary<{ does: D } & T>,
  );

const propagationPolicy = among('Background', 'Foreground', 'Orphan');
/** node-1 always stays, and has room for all pods. */
const node = among('node-2', 'node-3');

const rollouts = [action(14, 'roll out', { readiness }), action(3, 'roll back', {})];
const scale = action(5, 'scale', { replicas: between(0, 4) });
const pause = action(3, 'pause or resume', {});
const deleteCrd = action(12, 'delete the CRD', {});
const deletions = [
  action(4, 'delete', { propagationPolicy, createsAgain: fc.boolean() }),
  action(1, 'create', {}),
  action(1, 'delete the namespace', {}),
];
const strikeNode = action(3, 'strike a node', { node, fate: among('is deleted', 'changes its pool', 'falls silent') });
const mishaps = [
  action(8, 'strike a pod', {
    pod: between(0, 3),
    fate: among('fails', 'exits', 'turns unready', 'is evicted', 'is deleted by force', 'loses its labels'),
  }),
  strikeNode,
  action(2, 'forbid new pods', {}),
  action(1, 'delete the Service', { propagationPolicy, createsAgain: fc.boolean() }),
  ...deletions,
];
const anyAction = fc.oneof(...rollouts, scale, pause, deleteCrd, ...mishaps);

const stall = {
  /** `workload` is the resource of the step's workload, and `revisions` is that of its ReplicaSets or ControllerRevisions. */
  informer: among('pods', 'pods', 'pods', 'workload', 'workload', 'revisions', 'nodes', 'services', 'endpointslices'),
  forMs: among(500, 3000, 20_000),
};
const skips = fc.oneof(between(0, 1), between(0, 10));

const faults = fc.oneof(
  action(3, 'lag', stall),
  action(2, 'relist', stall),
  // `creator` is the controller that creates the workload's pods.
  action(2, 'slow', { controller: among('creator', 'garbage-collector', 'scheduler'), forMs: among(3000, 20_000) }),
  action(1, 'crash', { skips, strikes: among(1) }),
  action(2, 'reject', { skips, strikes: among(1, 3, 25) }),
  action(2, 'lose', { skips, strikes: among(1, 3) }),
);

interface Pace {
  readonly pausesMs: number[];
  readonly stepsMax: number;
  readonly slowMethods: (string | null)[];
}

/** Steps overtake each other. */
const HECTIC: Pace = {
  pausesMs: [10_000, 10_000, 2000, 2000, 300, 5, 30_000],
  stepsMax: 6,
  slowMethods: [null, null, null, null, null, null, 'DELETE', 'GET', 'POST', 'PUT'],
};
/** Most steps find the cluster at rest, so that the rules which need calm apply. */
const steady = (slowMethod: string): Pace => ({
  pausesMs: [15_000],
  stepsMax: 2,
  slowMethods: [null, slowMethod, slowMethod],
});

function scenariosOf(workloads: fc.Arbitrary<Workload[]>, actions: fc.Arbitrary<Action>, pace = HECTIC) {
  const step = fc.record({
    afterMs: among(...pace.pausesMs),
    workload: between(0, 1),
    /** It begins just before the action, which gives it writes and events to strike. */
    fault: fc.option(faults, { freq: 2 }),
    action: actions,
  });
  return fc.record({
    steps: fc.array(step, { minLength: 1, maxLength: pace.stepsMax, size: 'max' }),
    workloads,
    /** Whether admission rejects all pods from the start. */
    forbidsPods: between(0, 11).map((lot) => lot === 11),
    hasService: among(false, false, true),
    /** It strikes while the workloads are created. */
    fault: fc.option(faults, { freq: 2 }),
    /** The longest time that a request, a response or an event travels. */
    latencyMs: among(2, 20, 300),
    /** Requests with this method are slow until the faults stop, as behind a slow webhook. */
    slowMethod: among(...pace.slowMethods),
    seed: fc.noShrink(fc.nat()),
  });
}

const alone = (kind: Workload['kind'], actions: fc.WeightedArbitrary<Action>[]) =>
  scenariosOf(fc.tuple(WORKLOADS[kind] as fc.Arbitrary<Workload>), fc.oneof(...actions));

/** Rolls out a healthy workload that has enough pods to break a limit. */
function rolloutsOf(kind: Workload['kind'], size: object) {
  const healthy = WORKLOADS[kind].map(({ spec }): Workload[] => [
    { kind, spec: { ...spec, ...size }, readiness: 'soon' },
  ]);
  return scenariosOf(healthy, fc.oneof(...rollouts), steady('DELETE'));
}

/** These two need a rare start. The pods of the first stay pending while nodes go away, and the second gets no pods. */
const pendingDaemons = scenariosOf(fc.tuple(WORKLOADS.DaemonSet), strikeNode.arbitrary, steady('POST')).map(
  (scenario) => ({ ...scenario, fault: { does: 'lag', informer: 'pods', forMs: 20_000 } as const }),
);
const rejectedJobs = scenariosOf(fc.tuple(WORKLOADS.Job), fc.oneof(scale, pause), steady('PUT')).map((scenario) => ({
  ...scenario,
  forbidsPods: true,
}));

/** An ordered StatefulSet scales down by several pods, so the cluster comes to rest between two deletions. */
const shrinkingSets = scenariosOf(
  fc.constant([{ kind: 'StatefulSet', spec: { replicas: 3, podManagementPolicy: 'OrderedReady' }, readiness: 'soon' }]),
  fc.oneof(action(1, 'scale', { replicas: between(0, 1) })),
  steady('DELETE'),
);

/** A pod of a Job ends while the controller's writes are rejected, so the cluster comes to rest before that pod is counted. */
const uncountedPods = scenariosOf(
  job.map((spec): Workload[] => [{ kind: 'Job', spec, readiness: 'never' }]),
  fc.oneof(action(1, 'strike a pod', { pod: between(0, 3), fate: among('fails', 'exits') })),
  steady('PUT'),
).map((scenario) => ({
  ...scenario,
  steps: scenario.steps.map((step) => ({ ...step, fault: { does: 'reject', skips: 0, strikes: 3 } as const })),
}));

export const scenarios = fc.oneof(
  weighted(1, pendingDaemons),
  weighted(1, rejectedJobs),
  weighted(1, shrinkingSets),
  weighted(1, uncountedPods),
  weighted(2, rolloutsOf('Deployment', { replicas: 4, minReadySeconds: 0 })),
  weighted(1, rolloutsOf('StatefulSet', { replicas: 3 })),
  weighted(1, rolloutsOf('DaemonSet', {})),
  weighted(1, scenariosOf(fc.tuple(WORKLOADS.Widget), fc.oneof(deleteCrd, ...deletions), steady('GET'))),
  weighted(4, alone('Deployment', [...rollouts, scale, pause, ...mishaps])),
  weighted(1, alone('ReplicaSet', [scale, ...mishaps])),
  weighted(3, alone('StatefulSet', [...rollouts, scale, ...mishaps])),
  weighted(3, alone('DaemonSet', [...rollouts, strikeNode, strikeNode, ...mishaps])),
  weighted(4, alone('Job', [scale, pause, ...mishaps])),
  weighted(2, alone('Widget', [deleteCrd, ...deletions])),
  weighted(1, scenariosOf(fc.tuple(workload, workload), anyAction)),
);

export type Scenario = Drawn<typeof scenarios>;
export type Workload = Drawn<typeof workload>;
export type Action = Drawn<typeof anyAction>;
export type Fault = Drawn<typeof faults>;
