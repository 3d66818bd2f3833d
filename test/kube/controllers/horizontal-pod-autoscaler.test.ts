// @module-tag extended
import type { Server } from 'node:http';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { HorizontalPodAutoscalerBehavior, Pod } from '../../../src/kube/api/api-types.js';
import { startAutoscalers } from '../../../src/kube/controllers/horizontal-pod-autoscaler/index.js';
import { History, pace } from '../../../src/kube/controllers/horizontal-pod-autoscaler/pace.js';
import { byValue, propose } from '../../../src/kube/controllers/horizontal-pod-autoscaler/proposal.js';
import type { Sample } from '../../../src/kube/controllers/horizontal-pod-autoscaler/replicas.js';
import {
  averageGauge,
  countReplicas,
  requestsOf,
  utilizationGauge,
} from '../../../src/kube/controllers/horizontal-pod-autoscaler/replicas.js';
import type { Gvr } from '../../../src/kube/kit/index.js';
import { AUTOSCALERS, DEPLOYMENTS, EVENTS, HttpApiClient, PODS } from '../../../src/kube/kit/index.js';
import { KubeWorld } from '../support/kube-world.js';
import { kubectlBinary } from '../support/kubectl.js';
import { SkipClock } from '../support/skip-clock.js';

const NOW = Date.parse('2026-01-01T12:00:00Z');
const ago = (seconds: number): string => new Date(NOW - seconds * 1000).toISOString();
const TOLERANCE = { up: 0.1, down: 0.1 };

/** What a pod is like: ready for long with this load, or one of those that need care. */
type PodState = number | 'pending' | 'silent' | 'failed' | 'going' | 'fresh' | 'never-ready' | 'was-ready' | 'warm';

function podOf(sort: PodState, i: number): Pod {
  const isReady = typeof sort === 'number' || ['silent', 'fresh', 'warm'].includes(sort);
  const isYoung = sort === 'fresh' || sort === 'warm';
  const changed = { fresh: 20, warm: 31, 'never-ready': 995, 'was-ready': 100 }[sort as string] ?? 990;
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name: `p${i}`, ...(sort === 'going' ? { deletionTimestamp: ago(1) } : {}) },
    spec: { containers: [{ name: 'c', resources: { requests: { cpu: '100m' } } }] },
    status: {
      phase: sort === 'pending' ? 'Pending' : sort === 'failed' ? 'Failed' : 'Running',
      startTime: ago(isYoung ? 60 : 1000),
      conditions: [{ type: 'Ready', status: isReady ? 'True' : 'False', lastTransitionTime: ago(changed) }],
    },
  } as Pod;
}

/** Loads are 100 where the sort does not tell one. */
function samplesOf(sorts: readonly PodState[]): Map<string, Sample> {
  const samples = new Map<string, Sample>();
  sorts.forEach((sort, i) => {
    if (sort === 'silent' || sort === 'pending') return;
    samples.set(`p${i}`, { value: typeof sort === 'number' ? sort : 100, at: NOW, windowMs: 30_000 });
  });
  return samples;
}

describe('autoscaler replicas from pod usage', () => {
  const load = (sorts: readonly PodState[], current = sorts.length) => ({
    pods: sorts.map(podOf),
    samples: samplesOf(sorts),
    isCpu: true,
    current,
    tolerance: TOLERANCE,
    now: NOW,
  });

  // Each asks for 100m, and is to use half of that.
  test.each<[string, readonly PodState[], number, number]>([
    ['twice the target', [100, 100], 4, 100],
    ['usage within the tolerance', [55, 55], 2, 55],
    ['beyond the tolerance', [56, 56], 3, 56],
    ['half the target', [25, 25, 25, 25], 2, 25],
    ['no usage', [0, 0], 0, 0],
    ['pending pods take a part of the load', [100, 100, 'pending', 'pending'], 4, 100],
    ['pending pods do not prevent a scale-down', [20, 20, 'pending'], 1, 20],
    ['a pod without metrics counts as idle in a scale-up', [100, 100, 'silent'], 4, 100],
    ['a pod without metrics counts its full request in a scale-down', [10, 10, 'silent'], 3, 10],
    ['a pod without metrics does not reverse the direction', [40, 'silent'], 2, 40],
    ['terminating and failed pods are left out', [100, 'going', 'failed'], 2, 100],
    ['a pod that has just become ready', [100, 'fresh'], 2, 100],
    ['a pod whose sample is past its start-up', [100, 'warm'], 4, 100],
    ['unready since its start', [100, 'never-ready'], 2, 100],
    ['unready, but was ready once', [100, 'was-ready'], 4, 100],
  ])('%s', (_, sorts, replicas, utilization) => {
    const input = load(sorts);
    const gauge = utilizationGauge(requestsOf(input.pods, 'cpu', undefined), 50);
    expect(countReplicas(input, gauge)).toMatchObject({ replicas, utilization });
  });

  test('follow an average value per pod', () => {
    expect(countReplicas(load([90, 30]), averageGauge(20))).toEqual({ replicas: 6, average: 60 });
    expect(countReplicas(load([10, 'silent']), averageGauge(20))).toEqual({ replicas: 2, average: 10 });
  });

  test('are not computed from insufficient metrics', () => {
    const gauge = averageGauge(1);
    expect(() => countReplicas(load([]), gauge)).toThrow('no pods returned by selector');
    expect(() => countReplicas(load(['pending']), gauge)).toThrow('did not receive metrics for targeted pods');
    const pods = [podOf(1, 0)];
    expect(() => requestsOf(pods, 'memory', undefined)).toThrow('missing request for memory in container c of Pod p0');
    expect(() => requestsOf(pods, 'cpu', 'd')).toThrow('container d not found in Pod p0');
  });

  test.each<[number, object, number, number, object]>([
    [10_000, { value: '5' }, 2, 4, { value: '10' }],
    [5400, { value: '5' }, 2, 2, { value: '5400m' }],
    [10_000, { value: '5' }, 0, 2, { value: '10' }],
    [10_000, { averageValue: '2' }, 2, 5, { averageValue: '5' }],
    [4100, { averageValue: '2' }, 2, 2, { averageValue: '2050m' }],
    [4100, { averageValue: '2' }, 0, 3, { averageValue: '0' }],
  ])(
    'for a single value of %i thousandths, target %j and %i replicas are %i',
    (value, wanted, current, replicas, told) => {
      const pods = Array.from({ length: current }, (_, i) => podOf(1, i));
      const target = { pods, current, running: current, tolerance: TOLERANCE };
      expect(byValue(value, wanted, target)).toEqual({ replicas, current: told });
    },
  );
});

describe('autoscaler scaling behavior', () => {
  /** Seconds, what the metrics ask for, what comes of it, and why. Each goes on from the one before. */
  type Step = readonly [at: number, desired: number, replicas: number, able: string, limit: string];
  const READY = 'ReadyForNewScale';
  const WITHIN = 'DesiredWithinRange';
  const policy = (type: string, value: number, periodSeconds: number) => ({ type, value, periodSeconds });

  test.each<[string, HorizontalPodAutoscalerBehavior | undefined, number, readonly Step[]]>([
    [
      'without rules: double or four at once, five minutes to shrink',
      undefined,
      1,
      [
        [0, 9, 4, READY, 'ScaleUpLimit'],
        [15, 9, 8, READY, 'ScaleUpLimit'],
        [30, 30, 12, READY, 'TooManyReplicas'],
        [45, 3, 12, 'ScaleDownStabilized', 'TooManyReplicas'],
        [329, 3, 12, 'ScaleDownStabilized', 'TooManyReplicas'],
        [331, 3, 3, READY, WITHIN],
        [700, 0, 1, READY, 'TooFewReplicas'],
      ],
    ],
    [
      'a policy counts from where its period began',
      { scaleUp: { policies: [policy('Pods', 2, 60), policy('Percent', 10, 60)] } },
      4,
      [
        [0, 12, 6, READY, 'ScaleUpLimit'],
        [30, 12, 6, READY, 'ScaleUpLimit'],
        [61, 12, 8, READY, 'ScaleUpLimit'],
      ],
    ],
    [
      'the policy that changes least',
      { scaleUp: { selectPolicy: 'Min', policies: [policy('Pods', 4, 15), policy('Percent', 10, 15)] } },
      4,
      [[0, 12, 5, READY, 'ScaleUpLimit']],
    ],
    [
      'never down',
      {
        scaleDown: { selectPolicy: 'Disabled', stabilizationWindowSeconds: 0, policies: [policy('Percent', 100, 15)] },
      },
      4,
      [[0, 1, 4, READY, 'ScaleDownLimit']],
    ],
    [
      'down by a tenth a minute, one at least',
      { scaleDown: { stabilizationWindowSeconds: 0, policies: [policy('Percent', 10, 60)] } },
      9,
      [
        [0, 1, 8, READY, 'ScaleDownLimit'],
        [59, 1, 8, READY, 'ScaleDownLimit'],
        [61, 1, 7, READY, 'ScaleDownLimit'],
      ],
    ],
    [
      'up only after the stabilization window',
      { scaleUp: { stabilizationWindowSeconds: 60, policies: [policy('Pods', 9, 15)] } },
      2,
      [
        [0, 2, 2, READY, WITHIN],
        [30, 6, 2, 'ScaleUpStabilized', WITHIN],
        [59, 8, 2, 'ScaleUpStabilized', WITHIN],
        [61, 8, 6, 'ScaleUpStabilized', WITHIN],
      ],
    ],
  ])('%s', (_, behavior, start, steps) => {
    const history = new History();
    let current = start;
    for (const [at, desired, replicas, able, limit] of steps) {
      const now = NOW + at * 1000;
      const paced = pace(history, { current, desired, min: 1, max: 12, behavior, now });
      expect([at, paced.replicas, paced.able.reason, paced.limit.reason]).toEqual([at, replicas, able, limit]);
      expect(paced.isLimited).toBe(limit !== WITHIN);
      if (paced.replicas !== current) history.change(paced.replicas - current, now);
      current = paced.replicas;
    }
  });
});

describe('custom and external metrics', () => {
  const asked: string[] = [];
  let server: Server;
  let client: HttpApiClient;
  const value = (name: string, text: string) => ({
    describedObject: { kind: 'Pod', name },
    timestamp: ago(0),
    value: text,
  });
  const answers: Record<string, object> = {
    '/apis/custom.metrics.k8s.io': { versions: [{ groupVersion: 'custom.metrics.k8s.io/v1beta2' }] },
    '/apis/networking.k8s.io': { versions: [{ groupVersion: 'networking.k8s.io/v1' }] },
    '/apis/networking.k8s.io/v1': { resources: [{ name: 'ingresses', kind: 'Ingress', namespaced: true, verbs: [] }] },
    '/apis/custom.metrics.k8s.io/v1beta2/namespaces/ns/pods/*/hits?labelSelector=app%3Dweb&metricLabelSelector=path%3D%2Fa':
      { items: [value('p0', '30'), value('p1', '10')] },
    '/apis/custom.metrics.k8s.io/v1beta2/namespaces/ns/ingresses.networking.k8s.io/front/hits': {
      items: [value('front', '90')],
    },
    '/apis/external.metrics.k8s.io/v1beta1/namespaces/ns/queue?labelSelector=q%3Din': {
      items: [{ value: '20' }, { value: '1500m' }],
    },
  };
  beforeAll(async () => {
    server = createServer((request, response) => {
      asked.push(request.url!);
      const answer = answers[request.url!];
      response.writeHead(answer === undefined ? 404 : 200).end(JSON.stringify(answer) ?? '404 page not found');
    });
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    client = new HttpApiClient({ server: `http://127.0.0.1:${(server.address() as AddressInfo).port}` });
  });
  afterAll(() => {
    client?.close();
    server?.close();
  });
  const target = {
    namespace: 'ns',
    pods: [podOf(1, 0), podOf(1, 1)],
    selector: 'app=web',
    current: 2,
    running: 2,
    tolerance: TOLERANCE,
    now: NOW,
  };
  const averageValue = (amount: string) => ({ type: 'AverageValue', averageValue: amount });
  const front = { apiVersion: 'networking.k8s.io/v1', kind: 'Ingress', name: 'front' };
  const onPath = { name: 'hits', selector: { matchLabels: { path: '/a' } } };
  const ofQueue = { name: 'queue', selector: { matchLabels: { q: 'in' } } };

  test.each<[string, object, number, string, object]>([
    ['Pods', { metric: onPath, target: averageValue('5') }, 8, 'pods metric hits', { averageValue: '20' }],
    [
      'Object',
      { metric: { name: 'hits' }, describedObject: front, target: { type: 'Value', value: '30' } },
      6,
      'Ingress metric hits',
      { value: '90' },
    ],
    [
      'External',
      { metric: ofQueue, target: averageValue('7') },
      4,
      'external metric queue',
      { averageValue: '10750m' },
    ],
  ])('%s', async (type, source, replicas, name, current) => {
    const field = type.toLowerCase();
    const proposal = await propose(client, { type, [field]: source }, target);
    expect(proposal).toMatchObject({ replicas, name, status: { type, [field]: { current } } });
  });

  test('are reported as unavailable if no server has them', async () => {
    const pods = { type: 'Pods', pods: { metric: { name: 'x' }, target: averageValue('1') } };
    await expect(propose(client, pods, target)).rejects.toMatchObject({
      reason: 'FailedGetPodsMetric',
      message:
        'unable to get metric x: unable to fetch metrics from custom metrics API: the server could not find the requested resource (get x.custom.metrics.k8s.io)',
    });
    const external = { type: 'External', external: { metric: { name: 'x' }, target: averageValue('1') } };
    await expect(propose(client, external, target)).rejects.toMatchObject({
      reason: 'FailedGetExternalMetric',
      message: expect.stringContaining('unable to get external metric ns/x: unable to fetch metrics from external'),
    });
  });
});

describe('the autoscaler controller', () => {
  let world: KubeWorld;
  const clock = new SkipClock();
  beforeAll(async () => {
    world = await KubeWorld.start([startAutoscalers], {
      clock,
      plane: { nodes: 1, controllers: ['*', '-horizontal-pod-autoscaler'] },
    });
    // What a pod uses in its first minutes says nothing: they are over.
    clock.skip(6 * 60_000);
  });
  afterAll(() => world?.stop());

  const scaler = (name: string, scaleTargetRef: object, spec: object = {}) =>
    world.create(AUTOSCALERS, {
      apiVersion: 'autoscaling/v2',
      kind: 'HorizontalPodAutoscaler',
      metadata: { name, namespace: 'default' },
      spec: { maxReplicas: 5, scaleTargetRef, ...spec },
    });
  const condition = async (name: string, type: string) =>
    (await world.get(AUTOSCALERS, 'default', name))?.status?.conditions?.find((one: any) => one.type === type);
  const said = async (name: string) =>
    (await world.list(EVENTS, 'default')).filter((one) => one.involvedObject.name === name).map((one) => one.message);
  const PERIOD_MS = 15_000;
  /** Puts the clock on by a period, and again where the controller was at work and has slept through it. */
  const later = async (what: string, ask: () => Promise<boolean>, sleepMs = 300) => {
    let skippedAt = 0;
    await world.until(what, () => {
      if (Date.now() - skippedAt > sleepMs) {
        clock.skip(PERIOD_MS);
        skippedAt = Date.now();
      }
      return ask();
    });
  };
  const reason = async (name: string, type: string) => (await condition(name, type))?.reason;
  const cpu = (text: string) => ({ 'sim.keel/cpu': text });

  test('scales a Deployment up under load, and down after the stabilization window', async () => {
    const labels = { app: 'web' };
    const containers = [{ name: 'c', image: 'x', resources: { requests: { cpu: '100m' } } }];
    await world.create(DEPLOYMENTS, {
      apiVersion: 'apps/v1',
      kind: 'Deployment',
      metadata: { name: 'web', namespace: 'default' },
      spec: {
        replicas: 1,
        selector: { matchLabels: labels },
        template: { metadata: { labels, annotations: cpu('90m') }, spec: { containers } },
      },
    });
    const ready = async (count: number) => {
      const status = (await world.get(DEPLOYMENTS, 'default', 'web'))?.status;
      return status?.readyReplicas === count && status.replicas === count;
    };
    await world.until('a pod', () => ready(1));
    const target = { type: 'Utilization', averageUtilization: 50 };
    const metrics = [{ type: 'Resource', resource: { name: 'cpu', target } }];
    await scaler('web', { apiVersion: 'apps/v1', kind: 'Deployment', name: 'web' }, { metrics });
    await later('all that it may have', () => ready(5));
    const above = 'reason: cpu resource utilization (percentage of request) above target';
    await world.until('events', async () => (await said('web')).includes(`New size: 5; ${above}`));
    expect(await said('web')).toContain(`New size: 2; ${above}`);
    // The round that asked for the fifth said so as well, of four.
    await later('its limit', async () => {
      const { currentReplicas } = (await world.get(AUTOSCALERS, 'default', 'web'))?.status ?? {};
      return currentReplicas === 5 && (await reason('web', 'ScalingLimited')) === 'TooManyReplicas';
    });
    if (kubectlBinary !== undefined) {
      expect(await world.kubectl().run('get hpa web')).toMatch(/Deployment\/web +cpu: 90%\/50% +1 +5 +5 /);
    }
    for (const { metadata } of await world.list(PODS, 'default', 'app=web')) {
      const change = { metadata: { annotations: cpu('5m') } };
      await world.client.resource(PODS).patch('default', metadata.name!, 'merge', change);
    }
    // Slowly: patience ends after twenty periods.
    await later('patience', async () => (await reason('web', 'AbleToScale')) === 'ScaleDownStabilized', 3000);
    expect((await world.get(DEPLOYMENTS, 'default', 'web'))?.spec.replicas).toBe(5);
    clock.skip(5 * 60_000);
    await later('one pod', () => ready(1));
    const below = 'New size: 1; reason: All metrics below target';
    await world.until('why', async () => (await said('web')).includes(below));
    // The event goes ahead of the status.
    const scaled = async () => {
      const status = (await world.get(AUTOSCALERS, 'default', 'web'))?.status;
      return status?.desiredReplicas === 1 && status;
    };
    const { lastScaleTime } = await world.until('one wanted', scaled);
    expect(Date.parse(lastScaleTime)).toBeGreaterThan(Date.now());
    // Two for the same pods hinder each other.
    await scaler('too', { apiVersion: 'apps/v1', kind: 'Deployment', name: 'web' });
    const ambiguous = await world.until('a word', () => condition('too', 'ScalingActive'));
    expect(ambiguous).toMatchObject({ status: 'False', reason: 'AmbiguousSelector' });
  }, 180_000);

  test('leaves a target at zero that somebody else has scaled there, also with minReplicas 0', async () => {
    const labels = { app: 'paused' };
    const template = { metadata: { labels }, spec: { containers: [{ name: 'c', image: 'x' }] } };
    const head = { apiVersion: 'apps/v1', kind: 'Deployment' };
    const spec = { replicas: 0, selector: { matchLabels: labels }, template };
    await world.create(DEPLOYMENTS, { ...head, metadata: { name: 'paused', namespace: 'default' }, spec });
    const external = { metric: { name: 'queue' }, target: { type: 'Value', value: '1' } };
    await scaler('paused', { ...head, name: 'paused' }, { minReplicas: 0, metrics: [{ type: 'External', external }] });
    const active = await world.until('a condition', () => condition('paused', 'ScalingActive'));
    expect(active).toMatchObject({ status: 'False', reason: 'ScalingDisabled' });
  });

  test('scales custom resources, and reports targets that are missing or have no scale', async () => {
    const definitions: Gvr = { group: 'apiextensions.k8s.io', version: 'v1', plural: 'customresourcedefinitions' };
    const farms: Gvr = { group: 'example.com', version: 'v1', plural: 'farms' };
    const schema = { openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true } };
    const scale = {
      specReplicasPath: '.spec.replicas',
      statusReplicasPath: '.status.replicas',
      labelSelectorPath: '.status.selector',
    };
    await world.create(definitions, {
      apiVersion: 'apiextensions.k8s.io/v1',
      kind: 'CustomResourceDefinition',
      metadata: { name: 'farms.example.com' },
      spec: {
        group: 'example.com',
        scope: 'Namespaced',
        names: { plural: 'farms', singular: 'farm', kind: 'Farm' },
        versions: [{ name: 'v1', served: true, storage: true, schema, subresources: { scale } }],
      },
    });
    const farm = { apiVersion: 'example.com/v1', kind: 'Farm' };
    const metadata = { name: 'f', namespace: 'default' };
    await world.until('farms', () => world.create(farms, { ...farm, metadata, spec: { replicas: 9 } }));
    await scaler('f', { ...farm, name: 'f' }, { minReplicas: 2 });
    await world.until('five', async () => (await world.get(farms, 'default', 'f'))?.spec.replicas === 5);
    await later('a word', async () => (await reason('f', 'ScalingActive')) === 'InvalidSelector');
    await world.client.resource(farms).patch('default', 'f', 'merge', { spec: { replicas: 0 } });
    await later('rest', async () => (await reason('f', 'ScalingActive')) === 'ScalingDisabled');

    await scaler('gone', { apiVersion: 'apps/v1', kind: 'Deployment', name: 'gone' });
    await scaler('daemons', { apiVersion: 'apps/v1', kind: 'DaemonSet', name: 'd' });
    await scaler('what', { apiVersion: 'apps/v1', kind: 'What', name: 'd' });
    const why = async (name: string) =>
      (await world.until(name, () => condition(name, 'AbleToScale'))).message.replace(/^.*current scale: /, '');
    expect(await why('gone')).toBe('deployments.apps "gone" not found');
    expect((await world.get(AUTOSCALERS, 'default', 'gone'))?.status.desiredReplicas).toBe(0);
    expect(await why('daemons')).toBe('the server could not find the requested resource');
    expect(await why('what')).toBe('no matches for kind "What" in group "apps"');
  }, 180_000);
});
