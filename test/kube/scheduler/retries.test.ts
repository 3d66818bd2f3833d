import { expect, onTestFinished, test } from 'vitest';
import { nullLogger } from '../../../src/base/util/interfaces/log.js';
import type { Node, Pod } from '../../../src/kube/api/api-types.js';
import type { ApiClient, Gvr } from '../../../src/kube/kit/index.js';
import { controllerContext } from '../../../src/kube/kit/index.js';
import { Scheduler } from '../../../src/kube/scheduler/scheduler.js';
import { HandClock } from '../support/hand-clock.js';
import { ToldApi } from '../support/told-api.js';
import { node, pod } from './world.js';

/** Starts a scheduler that finds no node for any of the pods. */
async function stuckScheduler(nodes: Node[], pods: Pod[]) {
  const api = new ToldApi({ nodes, pods });
  const clock = new HandClock();
  const bound: string[] = [];
  const statuses: object[] = [];
  const resource = (gvr: Gvr) => ({
    ...api.client.resource(gvr),
    post: async (_: string, name: string) => bound.push(name),
    patch: async (_: string, _name: string, _type: string, { status }: Pod) => statuses.push(status),
  });
  const context = controllerContext({ client: { resource } as unknown as ApiClient, clock, log: nullLogger });
  const scheduler = new Scheduler({ ...context, recorder: () => ({ event() {} }) });
  onTestFinished(() => scheduler.stop().then(() => context.informers.stop()));
  scheduler.start();
  await api.settled();
  expect(bound).toEqual([]);
  const boundAfter = async (...[type, plural, object]: Parameters<ToldApi['tell']>) => {
    api.tell(type, plural, { ...object, metadata: { ...object.metadata, resourceVersion: '9' } });
    await clock.pass(10_000);
    return bound;
  };
  return { boundAfter, statuses };
}

const DB = { app: 'db' };
const TERM = { topologyKey: 'kubernetes.io/hostname', labelSelector: { matchLabels: DB } };
const onA = (more: object) => pod('placed', { spec: { nodeName: 'a' }, ...more });

test('an unschedulable pod is retried when a running pod gets the label that it wants', async () => {
  const spec = { affinity: { podAffinity: { requiredDuringSchedulingIgnoredDuringExecution: [TERM] } } };
  const { boundAfter } = await stuckScheduler([node('a')], [onA({}), pod('p', { spec })]);
  expect(await boundAfter('MODIFIED', 'pods', onA({ labels: DB }))).toEqual(['p']);
});

test('an unschedulable pod is retried when a running pod shrinks', async () => {
  const { boundAfter } = await stuckScheduler([node('a')], [onA({ cpu: '4' }), pod('p', { cpu: '1' })]);
  expect(await boundAfter('MODIFIED', 'pods', onA({ cpu: '1' }))).toEqual(['p']);
});

test('an unschedulable pod is retried when the node that skewed its spread is deleted', async () => {
  const spec = { topologySpreadConstraints: [{ ...TERM, maxSkew: 1, whenUnsatisfiable: 'DoNotSchedule' }] };
  const drained = node('b', { spec: { unschedulable: true } });
  const pods = [onA({ labels: DB }), pod('p', { labels: DB, spec })];
  const { boundAfter } = await stuckScheduler([node('a'), drained], pods);
  expect(await boundAfter('DELETED', 'nodes', drained)).toEqual(['p']);
});

test.each(['MODIFIED', 'DELETED'] as const)(
  'a nomination that cannot help is withdrawn, and frees the node once the pod is %s',
  async (type) => {
    const large = pod('large', { cpu: '5', spec: { priority: 9 }, status: { nominatedNodeName: 'a' } });
    const { boundAfter, statuses } = await stuckScheduler([node('a')], [large, pod('p', { cpu: '1' })]);
    expect(statuses[0]).toMatchObject({ nominatedNodeName: null });
    expect(await boundAfter(type, 'pods', type === 'DELETED' ? large : { ...large, status: {} })).toEqual(['p']);
  },
);
