// @module-tag extended
// These options give the file a process of its own. A timer that another file has left would draw from the seeded Math.random.
// @vitest-environment-options { "process": "races" }
/** Scenarios in which the controllers once broke a rule of test/faults/controllers/rules/. */
import { expect, test } from 'vitest';
import { play } from '../../faults/controllers/run.js';
import type { Scenario } from '../../faults/controllers/scenarios/scenario.js';
import type { Action, Fault } from '../../faults/controllers/scenarios/steps.js';
import type { Workload } from '../../faults/controllers/scenarios/workloads.js';
import { describeFailure } from '../../faults/controllers/timeline.js';

const step = (afterMs: number, action: Action, fault: Fault | null = null) => ({
  afterMs,
  action,
  fault,
  workload: 0,
});

async function expectRulesKept(kind: Workload['kind'], spec: object, more: Partial<Scenario>) {
  const plain = {
    steps: [],
    forbidsPods: false,
    hasService: false,
    restarts: false,
    slowMethod: null,
    secondServer: null,
    fault: null,
    latencyMs: 2 as const,
  };
  const { violation, timeline } = await play({
    ...plain,
    workloads: [{ kind, spec, readiness: 'soon' }],
    seed: 1,
    ...more,
  });
  expect(violation && describeFailure(violation, timeline)).toBeNull();
  return timeline;
}

test('a StatefulSet that is created again while its former pod terminates gets a pod as soon as the name is free', async () => {
  const steps = [step(10_000, { does: 'delete', propagationPolicy: 'Background', createsAgain: true })];
  const timeline = await expectRulesKept('StatefulSet', { replicas: 1 }, { steps });
  const writes = timeline.filter((entry) => 'object' in entry).filter(({ object }) => object.kind === 'Pod');
  const removal = writes.findIndex(({ after }) => after === undefined);
  expect(writes[removal + 1]!.atMs).toBeCloseTo(writes[removal]!.atMs, -2);
});

test.each(['ReplicaSet', 'StatefulSet', 'DaemonSet', 'Job'] as const)(
  'a %s replaces a pod that was created and deleted while its informer missed all events',
  async (kind) => {
    const steps = [step(2000, { does: 'strike a pod', pod: 0, fate: 'is deleted by force' })];
    await expectRulesKept(kind, {}, { steps, fault: { does: 'relist', informer: 'pods', forMs: 3000 } });
  },
);

test('an object is removed if its deletion with Foreground becomes one with Orphan after its pods are gone', async () => {
  const steps = [
    step(10_000, { does: 'delete', propagationPolicy: 'Foreground', createsAgain: false }),
    step(5, { does: 'delete', propagationPolicy: 'Orphan', createsAgain: false }),
  ];
  await expectRulesKept('ReplicaSet', { replicas: 0 }, { steps, latencyMs: 20 });
});

test('a ReplicaSet that loses its owner while its foreground deletion is under way is not collected', async () => {
  const steps = [
    step(10_000, { does: 'delete', propagationPolicy: 'Foreground', createsAgain: false }),
    step(50, { does: 'delete', propagationPolicy: 'Orphan', createsAgain: false }),
  ];
  await expectRulesKept('Deployment', { replicas: 1 }, { steps, slowMethod: 'DELETE' });
});

test('a Job that fails while its informer lags counts the pod that has made it fail', async () => {
  const steps = [
    step(2000, { does: 'strike a pod', pod: 0, fate: 'fails' }, { does: 'lag', informer: 'pods', forMs: 20_000 }),
    step(5, { does: 'pause or resume' }),
  ];
  const spec = { parallelism: 1, completions: 2, completionMode: 'Indexed', backoffLimit: 0, backoffLimitPerIndex: 1 };
  await expectRulesKept('Job', spec, { steps, latencyMs: 300 });
});
