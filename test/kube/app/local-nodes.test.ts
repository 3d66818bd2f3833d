// @module-tag extended
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { nullLogger } from '../../../src/base/util/interfaces/log.js';
import { LocalAgents, startLocalNodes } from '../../../src/kube/app/nodes.js';
import { fromKubeconfig, NODES, PODS, SERVICES } from '../../../src/kube/kit/index.js';
import { KubeWorld } from '../support/kube-world.js';

let world: KubeWorld;
let nodes: { stop(): Promise<void> };
beforeAll(async () => {
  world = await KubeWorld.start([]);
  const client = fromKubeconfig(world.plane.kube.kubeconfig);
  nodes = startLocalNodes({ client, log: nullLogger, count: 1, agents: new LocalAgents() });
});
afterAll(async () => {
  await nodes?.stop();
  await world?.stop();
});

test('with simulated nodes a LoadBalancer gets an external address, whatever its previous type', async () => {
  const services = world.client.resource(SERVICES);
  for (const [name, type] of Object.entries({ new: 'LoadBalancer', old: 'ClusterIP' })) {
    const spec = { type, ports: [{ port: 80 }] };
    await services.create('default', { apiVersion: 'v1', kind: 'Service', metadata: { name }, spec });
  }
  await services.patch('default', 'old', 'merge', { spec: { type: 'LoadBalancer' } });
  for (const name of ['new', 'old']) {
    const { spec, status } = await world.until(`the address of ${name}`, async () => {
      const service = await services.get('default', name);
      return service.status.loadBalancer?.ingress === undefined ? undefined : service;
    });
    expect(status.loadBalancer?.ingress).toMatchObject([{ ip: spec.clusterIP }]);
  }
});

test('a pod with nodeName set fails if it does not fit the node', async () => {
  const pod = (name: string, container: object, spec: object = {}) =>
    world.create(PODS, {
      apiVersion: 'v1',
      kind: 'Pod',
      metadata: { name, namespace: 'default' },
      spec: { nodeName: 'node-1', containers: [{ name: 'c', image: 'x', ...container }], ...spec },
    });
  const ports = [{ containerPort: 80, hostPort: 8080 }];
  await pod('first', { ports });
  await pod('second', { ports });
  const unknown = { 'example.com/unknown': '1' };
  await pod('large', { resources: { requests: { cpu: '100', ...unknown }, limits: unknown } });
  await pod('picky', {}, { nodeSelector: { disk: 'ssd' } });
  const reasons = await world.until('three to fail', async () => {
    const failed = (await world.list(PODS, 'default')).filter(({ status }) => status.phase === 'Failed');
    return failed.length === 3 && failed.map(({ metadata, status }) => `${metadata.name} ${status.reason}`);
  });
  expect(reasons).toEqual(['large OutOfcpu', 'picky NodeAffinity', 'second NodePorts']);
  for (const name of ['first', 'second']) await world.client.resource(PODS).delete('default', name);
  await world.until('their end', async () => (await world.list(PODS, 'default')).length === 2);
});

test('a node refuses a pod that a scheduler has bound badly, or that has an unsafe sysctl', async () => {
  const pods = world.client.resource(PODS);
  const containers = [{ name: 'c', image: 'x', resources: { requests: { cpu: '100' } } }];
  const securityContext = { sysctls: [{ name: 'net.core.somaxconn', value: '1024' }] };
  const specs = { OutOfcpu: { containers }, SysctlForbidden: { containers, securityContext } };
  for (const [reason, spec] of Object.entries(specs)) {
    const metadata = { name: reason.toLowerCase(), namespace: 'default' };
    await world.create(PODS, { apiVersion: 'v1', kind: 'Pod', metadata, spec });
    const binding = { apiVersion: 'v1', kind: 'Binding', metadata, target: { name: 'node-1' } };
    await world.create({ ...PODS, plural: 'bindings' }, binding);
    const { status } = await world.until(reason, async () => {
      const pod = await pods.get('default', metadata.name);
      return pod.status.phase === 'Failed' && pod;
    });
    expect(status).toMatchObject({ reason, message: expect.stringMatching(/^Pod was rejected: /) });
    expect(status.containerStatuses).toBeUndefined();
  }
});

test('a machine with two names is two nodes', async () => {
  const dataDir = join(world.plane.dir, 'two');
  const client = fromKubeconfig(world.plane.kube.kubeconfig);
  const machine = { dataDir, name: 'east,west' };
  const two = startLocalNodes({ client, log: nullLogger, count: 0, agents: new LocalAgents(), machine });
  const addresses = await world.until('both nodes', async () => {
    const all = (await world.list(NODES)).filter(({ metadata }) => /^(east|west)$/.test(metadata.name ?? ''));
    return (
      all.length === 2 && all.map(({ metadata, status }: any) => `${metadata.name} ${status.addresses[0].address}`)
    );
  });
  await two.stop();
  expect(addresses).toEqual(['east 127.0.0.1', 'west 127.0.0.2']);
});
