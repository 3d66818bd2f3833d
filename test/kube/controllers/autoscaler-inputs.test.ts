import { expect, test } from 'vitest';
import type { Pod } from '../../../src/kube/api/api-types.js';
import { requestsOf, toleranceOf } from '../../../src/kube/controllers/horizontal-pod-autoscaler/replicas.js';

test("an autoscaler's tolerance is a quantity", () => {
  expect(toleranceOf({ scaleUp: { tolerance: '200m' } })).toEqual({ up: 0.2, down: 0.1 });
  expect(toleranceOf({ scaleUp: { tolerance: '0' }, scaleDown: { tolerance: '500u' } })).toEqual({
    up: 0,
    down: 0.0005,
  });
});

test('an autoscaler uses the requests of the whole pod, unless its metric names a container', () => {
  const containers = [{ name: 'a', resources: { requests: { cpu: '100m' } } }, { name: 'b' }];
  const pods = [
    { metadata: { name: 'p' }, spec: { containers, resources: { requests: { cpu: '1' } } } },
  ] as unknown as Pod[];
  expect(requestsOf(pods, 'cpu', undefined).get('p')).toBe(1000);
  expect(requestsOf(pods, 'cpu', 'a').get('p')).toBe(100);
  expect(() => requestsOf(pods, 'memory', undefined)).toThrow('missing pod-level request for memory in Pod p');
});
