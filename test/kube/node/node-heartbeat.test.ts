import { expect, test } from 'vitest';
import { nullLogger } from '../../../src/base/util/interfaces/log.js';
import type { KubeObject } from '../../../src/kube/api/object.js';
import type { ApiClient, Gvr } from '../../../src/kube/kit/index.js';
import { LEASES, NODES, REAL_CLOCK } from '../../../src/kube/kit/index.js';
import { NodeHeartbeat } from '../../../src/kube/node/kubelet/node-heartbeat.js';
import { untilPasses } from '../../support/time/until.js';
import { HandWorld } from '../support/hand-world.js';

const FACTS = {
  name: 'n',
  cpu: '1',
  memory: '1Gi',
  address: '127.0.0.1',
  kubeletVersion: 'v1',
  runtimeVersion: 'x://1',
};

test("a pod CIDR assigned while the node's status is in flight is reported at once", async () => {
  let node: KubeObject = { apiVersion: 'v1', kind: 'Node', metadata: { name: 'n', uid: 'u' }, spec: {}, status: {} };
  const told: string[] = [];
  const nodes = {
    get: async () => node,
    patch: async (_: string, _name: string, _kind: string, { status }: any) => {
      const found = status?.conditions.find((one: { type: string }) => one.type === 'NetworkUnavailable');
      if (found === undefined) return node;
      told.push(found.status);
      node = { ...node, spec: { podCIDR: '10.0.0.0/24' } };
      return node;
    },
  };
  const leases = { get: async () => ({ metadata: {} }), update: async (_: string, lease: KubeObject) => lease };
  const client = { resource: ({ plural }: Gvr) => (plural === 'nodes' ? nodes : leases) } as unknown as ApiClient;
  const ranges: string[] = [];
  const onRange = (cidr: string) => void ranges.push(cidr);
  const hears = { onRange, onHeld: () => {}, onLost: () => {} };
  const heartbeat = new NodeHeartbeat({ client, clock: REAL_CLOCK, log: nullLogger, facts: FACTS, ...hears });
  heartbeat.start();
  await untilPasses(() => expect(told).toEqual(['True', 'False']));
  expect(ranges).toEqual(['10.0.0.0/24']);
  await heartbeat.stop();
});

test('a clock that is set forward does not take the node from its holder', async () => {
  const { context, clock, put } = new HandWorld();
  const annotations = { 'node.keel/process': 'elsewhere 10.0.0.1:1 7' };
  const metadata = { name: 'n', namespace: 'kube-node-lease', annotations };
  put(LEASES, { apiVersion: 'v1', kind: 'Lease', metadata, spec: { renewTime: 'then', leaseDurationSeconds: 40 } });
  let isHeld = false;
  const hears = { onRange: () => {}, onHeld: () => void (isHeld = true), onLost: () => {} };
  const heartbeat = new NodeHeartbeat({ ...context, facts: FACTS, process: 'here 10.0.0.2:1 8', ...hears });
  heartbeat.start();
  await clock.pass(1000);
  clock.set(3_600_000);
  await clock.pass(18_000);
  expect(isHeld).toBe(false);
  await clock.pass(12_000);
  expect(isHeld).toBe(true);
  await heartbeat.stop();
});

test('a simulated node leaves a Node alone that has replaced its own and is not to be simulated', async () => {
  const { context, clock, put, writes } = new HandWorld();
  put(NODES, { apiVersion: 'v1', kind: 'Node', metadata: { name: 'n', uid: 'real' }, spec: {}, status: {} });
  const resource = (gvr: Gvr) => ({ ...context.client.resource(gvr), patch: async () => writes.push('patch') });
  const client = { resource } as unknown as ApiClient;
  const hears = { onRange: () => {}, onHeld: () => {}, onLost: () => {} };
  const heartbeat = new NodeHeartbeat({ ...context, client, facts: { ...FACTS, isLabelled: true }, ...hears });
  heartbeat.start();
  await clock.pass(1000);
  await heartbeat.stop();
  expect(writes).toEqual([]);
});
