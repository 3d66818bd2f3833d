/** A pod's worker on the simulated runtime, in virtual time. The API server's validation judges each status. */
import fc from 'fast-check';
import { expect, test } from 'vitest';
import type { Container, Pod, PodStatus } from '../../../src/kube/api/api-types.js';
import type { FieldError } from '../../../src/kube/api/field-error.js';
import { validatePodStatus } from '../../../src/kube/apiserver/kinds/core/pod/pod-status-validation.js';
import { Field } from '../../../src/kube/apiserver/kinds/field.js';
import { PodIps, SimRuntime } from '../../../src/kube/node/index.js';
import { RESTART_BACKOFF } from '../../../src/kube/node/pod/pod-container.js';
import { PodWorker } from '../../../src/kube/node/pod/pod-worker.js';
import { checkAsync } from '../../support/vitest/fc.js';
import { HandClock } from '../support/hand-clock.js';
import { podOf } from './pod-of.js';

/** A container with this argument exits with 0 when it is stopped, like a program that handles SIGTERM. */
const EXITS_WITH_0 = 'exits-with-0';

class PodOnNode {
  readonly clock = new HandClock();
  /** Why statuses were refused, and what the worker has logged as an error. */
  readonly errors: unknown[] = [];
  /** Names of the containers in the order of their starts. */
  readonly starts: string[] = [];
  pod: Pod;
  isRemoved = false;
  #worker: PodWorker | undefined;

  constructor(pod: Pod, annotations: Record<string, string> = {}) {
    this.pod = { ...pod, metadata: { ...pod.metadata, annotations } };
    this.restartKubelet({ losesContainers: false });
  }

  restartKubelet({ losesContainers, keptSince }: { losesContainers: boolean; keptSince?: number }): void {
    const runtime = new SimRuntime(this.clock, () => 0);
    if (losesContainers) runtime.adopt = () => null;
    if (keptSince !== undefined) runtime.openPod = async () => ({ ip: '10.0.0.2', keptSince });
    const start = runtime.start.bind(runtime);
    runtime.start = async (request) => {
      const { name, args } = request.container;
      this.starts.push(name);
      const running = await start(request);
      if (!args?.includes(EXITS_WITH_0)) return running;
      const exited = running.exited.then((exit) => ({ ...exit, exitCode: 0 }));
      return { id: running.id, startedAt: running.startedAt, exited, stop: (graceMs) => running.stop(graceMs) };
    };
    const ips = new PodIps('10.0.0.0/24');
    this.#worker?.stop();
    this.#worker = new PodWorker(this.pod, {
      runtime,
      clock: this.clock,
      log: { info() {}, warn() {}, error: (...line) => void this.errors.push(line) },
      events: { event() {} },
      status: { set: (_, status) => this.#store(status), async flush() {}, forget() {} },
      hostIp: '10.1.1.1',
      ips: () => ips,
      backoff: RESTART_BACKOFF,
      remove: async () => void (this.isRemoved = true),
    });
    this.#worker.sync();
  }

  change(spec: Partial<Pod['spec']>, metadata: Partial<Pod['metadata']> = {}): void {
    this.pod = { ...this.pod, metadata: { ...this.pod.metadata, ...metadata }, spec: { ...this.pod.spec, ...spec } };
    this.#worker?.update(this.pod);
  }

  setImage(name: string, image: string): void {
    const { containers, initContainers = [] } = this.pod.spec;
    const changed = (one: Container) => (one.name === name ? { ...one, image } : one);
    this.change({ containers: containers.map(changed), initContainers: initContainers.map(changed) });
  }

  debug(container: object): void {
    const { ephemeralContainers = [] } = this.pod.spec;
    const name = `debugger-${ephemeralContainers.length}`;
    this.change({ ephemeralContainers: [...ephemeralContainers, { ...container, name, resources: {} }] });
  }

  delete(): void {
    this.change({}, { deletionTimestamp: '1970-01-01T01:00:00Z', deletionGracePeriodSeconds: 3 });
  }

  #store(status: PodStatus): void {
    const pod = { ...this.pod, status };
    const errors: FieldError[] = [];
    validatePodStatus(new Field(pod, errors), this.pod);
    this.errors.push(...errors);
    this.pod = pod;
  }
}

const POLICY = fc.constantFrom('Always', 'OnFailure', 'Never');
const IMAGE = fc.constantFrom('app:1', 'app:2', 'app:3', 'app:4', 'app:missing', 'app:');
const COMMAND = fc
  .constantFrom('sleep 1000', 'true', 'false', 'sleep 2', 'sleep 2; exit 1', 'serve')
  .map((script) => ['sh', '-c', script]);
const HANDLER = fc.constantFrom(['true'], ['false'], ['sleep', '2']).map((command) => ({ exec: { command } }));
const PROBE = HANDLER.map((handler) => ({ ...handler, failureThreshold: 1 }));
const EXTRAS = fc.oneof(
  { arbitrary: fc.constant({}), weight: 5 },
  fc.record({ startupProbe: PROBE }),
  fc.record({ livenessProbe: PROBE }),
  fc.record({ readinessProbe: PROBE }),
  fc.record({ lifecycle: fc.record({ postStart: HANDLER, preStop: HANDLER }, { requiredKeys: [] }) }),
);
const CONTAINER = fc.record(
  { image: IMAGE, command: COMMAND, restartPolicy: POLICY, args: fc.constant([EXITS_WITH_0]) },
  { requiredKeys: ['image', 'command'] },
);
const containers = (prefix: string, minLength: number) =>
  fc
    .array(fc.tuple(CONTAINER, EXTRAS), { minLength, maxLength: 2 })
    .map((all) => all.map(([container, extras], i) => ({ name: `${prefix}-${i}`, ...container, ...extras })));
const SPEC = fc.record({
  restartPolicy: POLICY,
  initContainers: containers('init', 0),
  containers: containers('main', 1),
});
const DELAYS = fc.dictionary(
  fc.constantFrom('sim.keel/pull-delay', 'sim.keel/start-delay', 'sim.keel/stop-delay'),
  fc.constant('1s'),
);
const CHANGE = fc.oneof(
  { arbitrary: fc.record({ name: fc.constantFrom('main-0', 'main-1', 'init-0', 'init-1'), image: IMAGE }), weight: 10 },
  { arbitrary: fc.record({ debug: fc.record({ image: IMAGE, command: COMMAND }) }), weight: 2 },
  { arbitrary: fc.record({ losesContainers: fc.boolean() }), weight: 3 },
  fc.constant({ activeDeadlineSeconds: 10 }),
  fc.constant({ isDeleted: true }),
);
const STEPS = fc.array(fc.tuple(CHANGE, fc.constantFrom(0, 30, 500, 1000, 1500, 2500, 12_000)));

test('the API server accepts every status that a node sends, and a deleted pod ends', () =>
  checkAsync(
    fc.asyncProperty(SPEC, DELAYS, STEPS, async (spec, delays, steps) => {
      const node = new PodOnNode(podOf([], spec), delays);
      for (const [change, pauseMs] of steps) {
        if ('image' in change) node.setImage(change.name, change.image);
        else if ('debug' in change) node.debug(change.debug);
        else if ('losesContainers' in change) node.restartKubelet(change);
        else if ('isDeleted' in change) node.delete();
        else node.change(change);
        await node.clock.pass(pauseMs);
      }
      node.delete();
      await node.clock.pass(30_000);
      expect(node.errors).toEqual([]);
      expect(node.isRemoved).toBe(true);
      expect(node.pod.status.phase).toMatch(/Succeeded|Failed/);
      expect(JSON.stringify(node.pod.status)).not.toContain('"running"');
    }),
    { runs: 300 },
  ));

const SIDECAR = { name: 'sidecar', image: 'proxy:1', restartPolicy: 'Always' };
const mainOf = ({ pod }: PodOnNode) => pod.status.containerStatuses?.[0];

test('a container that crashes is restarted while a sidecar is down', async () => {
  const main = { name: 'main', image: 'app:1', command: ['sh', '-c', 'sleep 20; exit 1'] };
  const node = new PodOnNode(podOf([main], { initContainers: [SIDECAR] }));
  await node.clock.pass(5000);
  node.setImage('sidecar', 'proxy:missing');
  await node.clock.pass(20_000);
  expect(node.pod.status.initContainerStatuses?.[0]?.state.waiting).toBeDefined();
  expect(mainOf(node)).toMatchObject({ restartCount: 1, ready: true });
});

test('sidecars start first again after a node has lost all containers', async () => {
  const sidecar = { ...SIDECAR, startupProbe: { exec: { command: ['true'] }, initialDelaySeconds: 5 } };
  const node = new PodOnNode(podOf([{ name: 'main', image: 'app:1' }], { initContainers: [sidecar] }));
  await node.clock.pass(10_000);
  node.restartKubelet({ losesContainers: true });
  await node.clock.pass(4000);
  expect(mainOf(node)).toMatchObject({ restartCount: 0, ready: false });
  await node.clock.pass(4000);
  expect(mainOf(node)).toMatchObject({ restartCount: 1, ready: true });
});

test('a simulated server with its own policy Always keeps running in a pod with Never', async () => {
  const node = new PodOnNode(
    podOf([{ name: 'main', image: 'app:1', restartPolicy: 'Always' }], { restartPolicy: 'Never' }),
  );
  await node.clock.pass(10_000);
  expect(mainOf(node)).toMatchObject({ restartCount: 0, ready: true });
});

function hungTask(probe: string, restartPolicy: string, initialDelaySeconds: number): PodOnNode {
  const main = { name: 'main', image: 'app:1', command: ['sh', '-c', 'sleep 1000'], args: [EXITS_WITH_0] };
  const failing = { exec: { command: ['false'] }, failureThreshold: 1, initialDelaySeconds };
  return new PodOnNode(podOf([{ ...main, [probe]: failing }], { restartPolicy }));
}

test.each(['livenessProbe', 'startupProbe'])('a failed %s restarts a task that exits with 0', async (probe) => {
  const node = hungTask(probe, 'OnFailure', 60);
  await node.clock.pass(250_000);
  expect(node.pod.status.phase).toBe('Running');
  expect(mainOf(node)).toMatchObject({ restartCount: 3, lastState: { terminated: { exitCode: 0 } } });
  expect(node.errors).toEqual([]);
});

// A kubelet 1.37 ended such pods with these counts.
test.each([
  ['Never', 0],
  ['OnFailure', 2],
])('with the policy %s, a task whose probe always fails at once ends after %i restarts', async (policy, restarts) => {
  const node = hungTask('livenessProbe', policy, 2);
  await node.clock.pass(60_000);
  expect(node.pod.status.phase).toBe('Succeeded');
  expect(mainOf(node)?.restartCount).toBe(restarts);
  expect(node.errors).toEqual([]);
});

/** Returns a pod whose main container runs, and forgets the starts that led there. */
async function initializedPod(restartPolicy: string): Promise<PodOnNode> {
  const init = (name: string) => ({ name, image: 'app:1', command: ['sleep', '4'] });
  const main = { name: 'main', image: 'app:1', command: ['sleep', '1000'] };
  const initContainers = [init('first'), SIDECAR, init('second')];
  const node = new PodOnNode(podOf([main], { restartPolicy, initContainers }));
  await node.clock.pass(20_000);
  node.starts.length = 0;
  return node;
}

// A kubelet 1.37 did the same when all processes of these pods were killed.
test.each([
  { policy: 'Always', during: 'Pending', after: 'Running', starts: ['first', 'sidecar', 'second', 'main'] },
  { policy: 'OnFailure', during: 'Running', after: 'Running', starts: ['first', 'sidecar', 'second', 'main'] },
  { policy: 'Never', during: 'Failed', after: 'Failed', starts: [] },
])('a pod with the policy $policy that has lost its sandbox starts $starts', async (expected) => {
  const node = await initializedPod(expected.policy);
  node.restartKubelet({ losesContainers: true });
  await node.clock.pass(3000);
  expect(node.pod.status.phase).toBe(expected.during);
  await node.clock.pass(20_000);
  expect(node.pod.status.phase).toBe(expected.after);
  expect(node.starts).toEqual(expected.starts);
  expect(node.errors).toEqual([]);
});

test.each(['Always', 'OnFailure'])(
  'with the policy %s, a kubelet that restarts during the second initialization skips no init container',
  async (policy) => {
    const node = await initializedPod(policy);
    const keptSince = node.clock.now();
    node.restartKubelet({ losesContainers: true });
    await node.clock.pass(3000);
    node.restartKubelet({ losesContainers: false, keptSince });
    await node.clock.pass(30_000);
    expect(node.starts.slice(-4)).toEqual(['first', 'sidecar', 'second', 'main']);
    expect(node.errors).toEqual([]);
  },
);

test('a restarted kubelet runs no init container of a simulated pod that waits in a crash loop', async () => {
  const init = { name: 'init', image: 'app:1' };
  const node = new PodOnNode(podOf([{ name: 'main', image: 'app:crash' }], { initContainers: [init] }));
  await node.clock.pass(8000);
  expect(mainOf(node)?.state.waiting?.reason).toBe('CrashLoopBackOff');
  node.restartKubelet({ losesContainers: false });
  await node.clock.pass(30_000);
  expect(node.starts.lastIndexOf('init')).toBe(0);
});
