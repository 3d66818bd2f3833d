/** Combines workloads and steps into the kinds of scenarios. */
import fc from 'fast-check';
import type { Drawn } from './arbitraries.js';
import { among, between, weighted } from './arbitraries.js';
import type { Action } from './steps.js';
import {
  action,
  anyAction,
  correct,
  createNamespace,
  deleteBuiltIn,
  deleteClaim,
  deleteCrd,
  deleteNamespace,
  deleteService,
  deletions,
  evict,
  faultsOf,
  INFORMERS,
  mishaps,
  pause,
  protect,
  reinstallCrd,
  replace,
  rollouts,
  scale,
  strikeNode,
} from './steps.js';
import type { Workload } from './workloads.js';
import { budget, claim, disk, job, quota, WORKLOADS, workload, workloadWithClaims } from './workloads.js';

interface Pace {
  readonly pausesMs: number[];
  readonly stepsMax: number;
  readonly slowMethods: (string | null)[];
  /** The informers that faults strike. Default: INFORMERS. */
  readonly informers?: string[];
  /** One in this many runs ends with the restart, which adds more than half to the cost of a run. Default: 4. */
  readonly restartsOneIn?: number;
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

const secondServers = fc.record({ lagMs: among(300, 2000, 8000), servesControllers: fc.boolean() });

function scenariosOf(workloads: fc.Arbitrary<Workload[]>, actions: fc.Arbitrary<Action>, pace = HECTIC) {
  const { informers = INFORMERS, restartsOneIn = 4 } = pace;
  const faults = faultsOf(informers);
  const step = fc.record({
    afterMs: among(...pace.pausesMs),
    /** The index of the step's workload, modulo their number. */
    workload: between(0, 5),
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
    /** Whether the API server and the controllers start anew after the end. */
    restarts: between(1, restartsOneIn).map((lot) => lot === restartsOneIn),
    /** A second API server, which hears of each write that much later until the faults stop. It doubles the cost of a start. */
    secondServer: fc.oneof(weighted(15, fc.constant(null)), weighted(1, secondServers)),
    seed: fc.noShrink(fc.nat()),
  });
}

const alone = (kind: keyof typeof WORKLOADS, actions: fc.WeightedArbitrary<Action>[]) =>
  scenariosOf(fc.tuple(WORKLOADS[kind]), fc.oneof(...actions));

/** Rolls out a healthy workload that has enough pods to break a limit. */
function rolloutsOf(kind: keyof typeof WORKLOADS, size: object) {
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

const STORAGE_INFORMERS = ['persistentvolumes', 'persistentvolumeclaims'];

/** Two claims compete for one or two volumes. */
const competingClaims = scenariosOf(
  fc.oneof(fc.tuple(disk, claim, claim), fc.tuple(disk, claim, disk, claim)),
  fc.oneof({ ...replace, weight: 8 }, correct, ...deletions),
  { ...HECTIC, informers: STORAGE_INFORMERS, restartsOneIn: 2 },
);

/** Each step acts on the first volume. */
const editedVolumes = competingClaims.map((scenario) => ({
  ...scenario,
  steps: scenario.steps.map((step) => ({ ...step, workload: 0 })),
}));

/** A pod that is deleted with Foreground waits for the claims that it owns, while these wait for the pod. */
const blockingClaims = scenariosOf(
  fc.tuple(workloadWithClaims),
  fc.oneof(action(1, 'delete', { propagationPolicy: among('Foreground'), createsAgain: fc.boolean() })),
  steady('PUT'),
);

const podsWithClaims = scenariosOf(
  fc.tuple(workloadWithClaims),
  fc.oneof(scale, deleteClaim, ...deletions, ...mishaps),
  {
    ...HECTIC,
    stepsMax: 4,
    informers: ['pods', 'workload', ...STORAGE_INFORMERS],
  },
);

const quotas = scenariosOf(
  fc.tuple(fc.oneof(WORKLOADS.ReplicaSet, WORKLOADS.DaemonSet, WORKLOADS.Job, workloadWithClaims), quota),
  fc.oneof(scale, correct, strikeNode, ...mishaps),
  { ...HECTIC, stepsMax: 4 },
);

const budgets = scenariosOf(
  fc.tuple(fc.oneof(WORKLOADS.Deployment, WORKLOADS.ReplicaSet, WORKLOADS.StatefulSet), budget),
  fc.oneof(evict, scale, correct, ...mishaps),
);

/** A CronJob is created 5 s after a full minute, so these pauses put many steps just before or after a scheduled time. */
const schedules = scenariosOf(fc.tuple(WORKLOADS.CronJob), fc.oneof(pause, correct, ...mishaps), {
  ...HECTIC,
  pausesMs: [54_000, 60_000, 2000, 10_000],
  stepsMax: 3,
});

/** The fault strikes the first create of a Job, or the write that records it in the status of the CronJob. */
const interruptedStarts = fc
  .tuple(schedules, among('lose', 'crash', 'reject'), between(0, 1))
  .map(([scenario, does, skips]) => ({ ...scenario, fault: { does, skips, strikes: 1 as const } }));

const builtInObjects = scenariosOf(fc.tuple(WORKLOADS.Widget), deleteBuiltIn.arbitrary, {
  ...HECTIC,
  informers: ['services', 'endpoints', 'namespaces', 'configmaps', 'serviceaccounts'],
  restartsOneIn: 1,
});

/** The namespace is deleted, and perhaps created again, while creates wait for admission. */
const lateCreates = scenariosOf(
  fc.tuple(fc.oneof(WORKLOADS.Widget, workload)),
  fc.oneof(createNamespace, ...deletions, { ...deleteNamespace, weight: 8 }),
  {
    ...HECTIC,
    stepsMax: 3,
  },
).map((scenario) => ({ ...scenario, fault: { does: 'slow admission', forMs: 20_000 } as const }));

/** The second server hears of the deletion of the CRD only after it was installed again. */
const lateServers = fc
  .tuple(scenariosOf(fc.tuple(WORKLOADS.Widget), fc.oneof(reinstallCrd, ...deletions), steady('GET')), secondServers)
  .map(([scenario, secondServer]) => ({ ...scenario, secondServer }));

/** It keeps no old revision, so that each rollout ends with a deletion. */
const forgetful = (kind: keyof typeof WORKLOADS, more = {}) =>
  WORKLOADS[kind].map(({ spec }): Workload[] => [
    { kind, spec: { ...spec, revisionHistoryLimit: 0, ...more }, readiness: 'soon' },
  ]);
const forgetfulSets = fc.oneof(forgetful('DaemonSet'), forgetful('StatefulSet'), forgetful('Deployment'));

/** Each object that a controller deletes has just been replaced. */
const replacedVictims = scenariosOf(
  forgetfulSets,
  fc.oneof(...rollouts, { ...deleteService, weight: 10 }),
  steady('PUT'),
).map((scenario) => ({
  ...scenario,
  hasService: true,
  fault: { does: 'replace', method: 'DELETE', skips: 0, strikes: 25 } as const,
}));

/** An object of one of the kinds is protected first. Then come the `needed` actions, and then the drawn steps. */
function besideProtected(
  kinds: string[],
  workloads: fc.Arbitrary<Workload[]>,
  needed: fc.Arbitrary<readonly Action[]>,
  afterMs = 10_000,
) {
  const actions = fc.oneof(...rollouts, scale, scale, ...mishaps);
  const drawn = scenariosOf(workloads, actions, { ...HECTIC, stepsMax: 2 });
  return fc.tuple(drawn, protect(...kinds).arbitrary, needed).map(([scenario, first, next]) => ({
    ...scenario,
    steps: [
      { afterMs, workload: 0, fault: null, action: first },
      ...next.map((action) => ({ afterMs: 15_000, workload: 0, fault: null, action })),
      ...scenario.steps,
    ],
  }));
}

const ROLL_OUT = { does: 'roll out', readiness: 'soon' } as const;
const twoRollouts = fc.constant([ROLL_OUT, ROLL_OUT]);
const twoLostNodes = among('is deleted', 'falls silent').map((fate) =>
  (['node-2', 'node-3'] as const).map((node): Action => ({ does: 'strike a node', node, fate })),
);
const twoDaemonSets = fc.tuple(forgetful('DaemonSet'), forgetful('DaemonSet')).map((sets) => sets.flat());
const lateJobs = job.map((spec): Workload[] => [
  { kind: 'Job', spec: { ...spec, activeDeadlineSeconds: 15 }, readiness: 'never' },
]);
/** After 80 s it has one finished Job, which it deletes when the next one has finished. */
const busyCronJobs = WORKLOADS.CronJob.map(({ kind, spec }): Workload[] => {
  const more = { schedule: '* * * * *', successfulJobsHistoryLimit: 1, jobTemplate: { spec: {} } };
  return [{ kind, spec: { ...spec, ...more }, readiness: 'soon' }];
});
const parallelSets = forgetful('StatefulSet', { replicas: 3, podManagementPolicy: 'Parallel' });
const KINDS_OF_PARTS = ['Pod', 'Pod', 'ConfigMap', 'ReplicaSet', 'Node'];

const protectedObjects = [
  besideProtected(['Pod'], twoDaemonSets, twoLostNodes),
  besideProtected(['Pod', 'Pod', 'Node'], forgetful('DaemonSet', { updateStrategy: {} }), twoRollouts),
  besideProtected(['ControllerRevision'], fc.oneof(forgetful('DaemonSet'), parallelSets), twoRollouts),
  besideProtected(['Pod', 'ReplicaSet', 'Deployment'], forgetful('Deployment'), twoRollouts),
  besideProtected(['Pod'], parallelSets, fc.tuple(scale.arbitrary)),
  besideProtected(['Pod', 'Pod', 'Job'], lateJobs, fc.constant([])),
  besideProtected(['Job'], busyCronJobs, fc.constant([]), 80_000),
  besideProtected(KINDS_OF_PARTS, fc.tuple(workload, workload), fc.tuple(deleteNamespace.arbitrary)),
];

export const scenarios = fc.oneof(
  ...protectedObjects.map((kind) => weighted(1, kind)),
  weighted(2, replacedVictims),
  weighted(1, lateServers),
  weighted(2, competingClaims),
  weighted(2, editedVolumes),
  weighted(1, blockingClaims),
  weighted(3, podsWithClaims),
  weighted(2, quotas),
  weighted(1, budgets),
  weighted(2, schedules),
  weighted(1, interruptedStarts),
  weighted(1, builtInObjects),
  weighted(2, lateCreates),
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
