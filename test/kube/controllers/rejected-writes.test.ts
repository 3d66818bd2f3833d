/** One object fails for good, and the others go on. The fault tests draw this for workloads, pods and namespaces. */
import { expect, test } from 'vitest';
import type { Node } from '../../../src/kube/api/api-types.js';
import type { KubeObject } from '../../../src/kube/api/object.js';
import { startEphemeralVolumes } from '../../../src/kube/controllers/ephemeral-volumes.js';
import { startJobs } from '../../../src/kube/controllers/job/index.js';
import { nodeLifecycle } from '../../../src/kube/controllers/node-lifecycle/index.js';
import { isEvicting } from '../../../src/kube/controllers/node-lifecycle/taints.js';
import { startResourceQuotas } from '../../../src/kube/controllers/resource-quota.js';
import type { ControllerContext, Gvr } from '../../../src/kube/kit/index.js';
import { ApiStatusError, JOBS, NODES, PODS, RESOURCE_QUOTAS } from '../../../src/kube/kit/index.js';
import { HandWorld } from '../support/hand-world.js';

/** Returns the world's context, in which creates and updates of some objects are rejected. */
function rejecting({ context }: HandWorld, isRejected: (object: KubeObject) => boolean): ControllerContext {
  const resource = (gvr: Gvr) => {
    const client = context.client.resource(gvr);
    const guarded = (verb: 'create' | 'update') => async (namespace: string, object: KubeObject) => {
      if (isRejected(object)) throw new ApiStatusError(403, 'Forbidden', 'a policy protects it');
      return client[verb](namespace, object);
    };
    return { ...client, create: guarded('create'), update: guarded('update') };
  };
  return { ...context, client: { ...context.client, resource } } as ControllerContext;
}

test('a lost node that cannot be tainted does not keep the other nodes of its zone from eviction', async () => {
  const world = new HandWorld();
  for (const [name, status] of Object.entries({ protected: 'Unknown', lost: 'Unknown', ready: 'True' })) {
    const conditions = [{ type: 'Ready', status }];
    world.tell(NODES, { apiVersion: 'v1', kind: 'Node', metadata: { name }, spec: {}, status: { conditions } });
  }
  const evicting = new Set<string | undefined>();
  const context = rejecting(world, (node) => {
    if (isEvicting(node as Node)) evicting.add(node.metadata.name);
    return node.metadata.name === 'protected';
  });
  const controller = nodeLifecycle(3_600_000)(context);
  await world.apply(NODES);
  await world.clock.pass(5000);
  expect(evicting).toContain('lost');
  await controller.stop();
});

test('a rejected claim of an ephemeral volume does not hold up the other claims of its pod', async () => {
  const world = new HandWorld();
  const controller = startEphemeralVolumes(rejecting(world, ({ metadata }) => metadata.name === 'p-a'));
  const volumes = ['a', 'b'].map((name) => ({ name, ephemeral: { volumeClaimTemplate: { spec: {} } } }));
  await world.apply(PODS, {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name: 'p', namespace: 'n' },
    spec: { volumes },
  });
  expect(world.writes).toContain('create persistentvolumeclaims n/p-b');
  await controller.stop();
});

test('a quota on a resource that cannot be listed does not hold up the other quotas', async () => {
  const world = new HandWorld();
  const resources = ['pods', 'secrets'].map((name) => ({ name, kind: name, namespaced: true, verbs: ['list'] }));
  const raw = async (_: string, path: string) => ({
    status: 200,
    body: path === '/apis' ? { groups: [] } : { resources },
  });
  const { client, informers } = world.context;
  let endList = (): void => {};
  const listed = new Promise<void>((resolve) => (endList = resolve));
  const unlisted = { synced: false, whenSynced: () => listed };
  const secrets = Object.assign(informers.of({ ...PODS, plural: 'secrets' }), unlisted);
  const of = (gvr: Gvr) => (gvr.plural === 'secrets' ? secrets : informers.of(gvr));
  const context = { ...world.context, client: { ...client, raw }, informers: { ...informers, of } };
  const controller = startResourceQuotas(context as ControllerContext);
  const quotaOn = (name: string) => {
    const metadata = { name, namespace: 'n' };
    return { apiVersion: 'v1', kind: 'ResourceQuota', metadata, spec: { hard: { [name]: '1' } }, status: {} };
  };
  await world.apply(RESOURCE_QUOTAS, quotaOn('secrets'), quotaOn('pods'));
  expect(world.writes).toEqual(['update resourcequotas n/pods']);
  secrets.synced = true;
  endList();
  await world.apply(RESOURCE_QUOTAS);
  expect(world.writes).toContain('update resourcequotas n/secrets');
  await controller.stop();
});

test('an Indexed Job tries each rejected pod once, and after that only one of them in each sync', async () => {
  const world = new HandWorld();
  const tried: string[] = [];
  const context = rejecting(world, ({ kind, metadata }) => kind === 'Pod' && tried.push(metadata.generateName!) > 0);
  const template = { spec: { restartPolicy: 'Never', containers: [] } };
  const spec = { completionMode: 'Indexed', completions: 100, parallelism: 100, selector: {}, template };
  world.tell(JOBS, { apiVersion: 'batch/v1', kind: 'Job', metadata: { name: 'j', namespace: 'n' }, spec, status: {} });
  const controller = startJobs(context);
  await world.apply(JOBS);
  expect(new Set(tried).size).toBe(100);
  expect(tried.length).toBeLessThan(120);
  await controller.stop();
});
