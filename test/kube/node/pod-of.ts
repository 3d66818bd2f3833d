import type { Pod } from '../../../src/kube/api/api-types.js';

/** A pod with as few fields as the test needs. */
export function podOf(containers: readonly object[], spec: object = {}, status: object = {}): Pod {
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name: 'p', namespace: 'default', uid: 'u', resourceVersion: '1' },
    spec: { containers, ...spec },
    status,
  } as unknown as Pod;
}
