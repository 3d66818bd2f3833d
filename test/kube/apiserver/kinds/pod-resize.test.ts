import { expect, test } from 'vitest';
import { podKind } from '../../../../src/kube/apiserver/kinds/core/pod/pod.js';

const container = (resources: object, more: object = {}): any => ({ name: 'c', image: 'i', resources, ...more });
const sized = (cpu: string, memory: string): any => ({
  requests: { cpu, memory },
  limits: { cpu: '2', memory: '2Gi' },
});
const pod = (containers: any[], initContainers: any[] = []): any => ({
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name: 'p' },
  spec: { containers, initContainers },
  status: {},
});

const told = (now: any, then: any): string[] =>
  podKind.validatePartUpdate!(now, then, 'resize').map(({ field, message }) => `${field}: ${message}`);

const BEFORE = container(sized('1', '1Gi'));
const less = { ...sized('1', '1Gi'), limits: { cpu: '1', memory: '1Gi' } };

test('a resize may change cpu and memory, and lower limits', () => {
  expect(told(pod([container(sized('500m', '2Gi'))]), pod([BEFORE]))).toEqual([]);
  expect(told(pod([container({ ...less, requests: { cpu: '500m', memory: '1Gi' } })]), pod([BEFORE]))).toEqual([]);
  const sidecar = { restartPolicy: 'Always' };
  const init = (cpu: string) => [container(sized(cpu, '1Gi'), sidecar)];
  expect(told(pod([BEFORE], init('2')), pod([BEFORE], init('1')))).toEqual([]);
});

// Texts of a kube-apiserver 1.37.
test.each([
  [
    pod([container({ requests: { cpu: '1', memory: '1Gi' } })]),
    'spec.containers[0].resources.limits: Forbidden: resource limits cannot be removed',
  ],
  [
    pod([container({ ...sized('1', '1Gi'), requests: { cpu: '1', memory: '1Gi', 'ephemeral-storage': '1Gi' } })]),
    'spec: Forbidden: only cpu and memory resources are mutable',
  ],
  [pod([{ ...BEFORE, image: 'j' }]), 'spec: Forbidden: only cpu and memory resources are mutable'],
  [pod([BEFORE, BEFORE]), 'spec.containers: Forbidden: containers may not be added or removed on resize'],
  [
    pod([container({ requests: { cpu: '2', memory: '2Gi' }, limits: { cpu: '2', memory: '2Gi' } })]),
    'spec: Invalid value: "Burstable": Pod QOS Class may not change as a result of resizing',
  ],
])('a resize is refused, case %#: %s', (now, message) => {
  expect(told(now, pod([BEFORE]))).toEqual([message]);
});

test('a resize may change an init container, unless that would have to restart it', () => {
  const init = (cpu: string, more = {}) => pod([BEFORE], [container(sized(cpu, '1Gi'), more)]);
  expect(told(init('2'), init('1'))).toEqual([]);
  const restarts = { resizePolicy: [{ resourceName: 'cpu', restartPolicy: 'RestartContainer' }] };
  expect(told(init('2', restarts), init('1', restarts))).toEqual([expect.stringContaining('cannot be resized')]);
});

test('a resize may change the cpu of a whole pod, and may not remove its limits', () => {
  const whole = (resources: object) => ({ ...pod([]), spec: { containers: [container({})], resources } });
  expect(told(whole(sized('500m', '1Gi')), whole(sized('1', '1Gi')))).toEqual([]);
  expect(told(whole({ requests: { cpu: '1', memory: '1Gi' } }), whole(sized('1', '1Gi')))).toEqual([
    'spec.resources.limits: Forbidden: pod-level resource limits cannot be removed',
  ]);
});
