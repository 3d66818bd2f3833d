import { describe, expect, test } from 'vitest';
import type { KubeObject } from '../../src/kube/api/object.js';
import { doubled } from './support/chaos/doubled.js';
import type { Fault } from './support/chaos/faults.js';
import { leadershipsOf, overlappingLeaders } from './support/chaos/leaders.js';
import type { State } from './support/chaos/state.js';
import { unsettled } from './support/chaos/unsettled.js';

/** What the chaos of a control plane looks for is found. */
describe("the chaos suite's checks", () => {
  const T0 = Date.parse('2026-01-01T00:00:00Z');
  const at = (s: number, leads: boolean) =>
    `{"level":"info","ts":"${new Date(T0 + s * 1000).toISOString()}","msg":"leads${leads ? '' : ' no more'}","lease":"x"}`;
  const fault = (what: Fault['what'], name: string, from: number, until: number): Fault => ({
    what,
    name,
    from: T0 + from * 1000,
    until: T0 + until * 1000,
  });

  test.each<[string, string[], string[], Fault[], number]>([
    ['one after the other', [at(0, true), at(5, false)], [at(6, true)], [], 0],
    ['both at once', [at(0, true), at(9, false)], [at(6, true)], [], 1],
    ['the first was killed', [at(0, true)], [at(6, true)], [fault('killed', 'a', 3, 4)], 0],
    ['the first was paused', [at(0, true), at(9, false)], [at(6, true)], [fault('paused', 'a', 1, 8)], 0],
    [
      'the first kept leading long after its pause',
      [at(0, true), at(20, false)],
      [at(6, true)],
      [fault('paused', 'a', 1, 8)],
      1,
    ],
  ])('leaders: %s', (_, a, b, faults, found) => {
    const reigns = [...leadershipsOf('a', a.join('\n'), faults), ...leadershipsOf('b', b.join('\n'), faults)];
    expect(overlappingLeaders(reigns)).toHaveLength(found);
  });

  const object = (kind: string, name: string, more: object): KubeObject => ({
    apiVersion: 'v1',
    kind,
    metadata: { name, namespace: 'd', uid: name, generation: 1 },
    ...more,
  });
  const pod = (name: string, podIP: string, more: object = {}) =>
    object('Pod', name, {
      spec: { nodeName: 'n' },
      status: { phase: 'Running', podIP, conditions: [{ type: 'Ready', status: 'True' }], ...more },
    });
  const service = (name: string, clusterIP: string) => object('Service', name, { spec: { clusterIP, ports: [] } });

  test('detect duplicate addresses', () => {
    const over = pod('c', '1', { phase: 'Succeeded' });
    expect(doubled([pod('a', '1'), pod('b', '2'), over], [service('s', 'None'), service('t', 'None')])).toEqual([]);
    expect(doubled([pod('a', '1'), pod('b', '1')], [service('s', '9'), service('t', '9')])).toHaveLength(2);
  });

  test('detect workloads that differ from their spec', () => {
    const ready = { conditions: [{ type: 'Ready', status: 'True' }] };
    const empty = { services: [], endpoints: [], slices: [], deployments: [], replicaSets: [], statefulSets: [] };
    const state: State = {
      ...empty,
      jobs: [],
      configMaps: [],
      addresses: [],
      pods: [],
      nodes: [object('Node', 'n', { status: ready })],
    };
    expect(unsettled(state, T0)).toEqual([]);
    const controller = { apiVersion: 'apps/v1', kind: 'ReplicaSet', name: 'r', uid: 'r', controller: true };
    const orphan = { ...pod('a', '1'), metadata: { name: 'a', ownerReferences: [controller] } };
    const set = object('StatefulSet', 'db', { spec: { replicas: 1 }, status: { replicas: 1, observedGeneration: 1 } });
    expect(unsettled({ ...state, pods: [orphan], statefulSets: [set], services: [service('s', '9')] }, T0)).toEqual([
      'Pod a is an orphan of ReplicaSet r',
      'StatefulSet db: readyReplicas is 0, not 1, availableReplicas is 0, not 1',
      'StatefulSet db has the pods ',
      'Service s has 9, and no record says so',
    ]);
  });
});
