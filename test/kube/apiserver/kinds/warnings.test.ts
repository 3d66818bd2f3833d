/** What clients are warned of. Source: headers of a kube-apiserver 1.33. */
import { expect, test } from 'vitest';
import { CONTAINER, created, kindOf, POD, WORKLOAD, withPaths } from './samples.js';

const C = 'spec.containers.0';
const c = 'spec.containers[0]';

test.each<[Record<string, unknown>, ...string[]]>([
  [{}],
  [
    { 'spec.nodeSelector': { 'beta.kubernetes.io/os': 'linux' } },
    'spec.nodeSelector[beta.kubernetes.io/os]: deprecated since v1.14; use "kubernetes.io/os" instead',
  ],
  [
    { [`${C}.env`]: [{ name: 'A' }, { name: 'A', value: '$(A):x' }, { name: 'A', value: 'x' }] },
    `${c}.env[2]: hides previous definition of "A", which may be dropped when using apply`,
  ],
  [
    { [`${C}.resources`]: { requests: { memory: '100m', cpu: '100m' } } },
    `${c}.resources.requests[memory]: fractional byte value "100m" is invalid, must be an integer`,
  ],
  [
    { [`${C}.ports`]: [{ containerPort: 80 }, { containerPort: 80, protocol: 'UDP' }, { containerPort: 80 }] },
    `${c}.ports[2]: duplicate port definition with ${c}.ports[0]`,
  ],
  [
    { [`${C}.ports`]: [{ containerPort: 80, hostPort: 1 }, { containerPort: 81, hostPort: 2 }, { containerPort: 80 }] },
    `${c}.ports[2]: overlapping port definition with ${c}.ports[0]`,
  ],
  [{ 'spec.imagePullSecrets': [{}] }, 'spec.imagePullSecrets[0].name: invalid empty name ""'],
  [{ 'spec.hostAliases': [{ ip: '::1' }, { ip: '::1' }] }, 'spec.hostAliases[1].ip: duplicate ip "::1"'],
  [
    { 'spec.topologySpreadConstraints': [{ maxSkew: 1, topologyKey: 'zone', whenUnsatisfiable: 'ScheduleAnyway' }] },
    'spec.topologySpreadConstraints[0].labelSelector: a null labelSelector results in matching no pod',
  ],
  [
    { 'spec.volumes': [{ name: 'v', rbd: { monitors: ['a'], image: 'b' } }] },
    'spec.volumes[0].rbd: deprecated in v1.28, non-functional in v1.31+',
  ],
  [
    { 'metadata.name': 'a.b' },
    "metadata.name: this is used in the Pod's hostname, which can result in surprising behavior; a DNS label is recommended: [must not contain dots]",
  ],
])('a pod with %j gets a warning', (fields, ...warnings) => {
  expect(kindOf('Pod').warnings?.(created('Pod', withPaths(POD, fields)), null)).toEqual(warnings);
});

test('a pod template gets warnings on create and when its spec changes', () => {
  const spec = { containers: [CONTAINER], terminationGracePeriodSeconds: -1 };
  const body = withPaths(WORKLOAD, { 'spec.template.spec': spec, 'metadata.generation': 2 });
  const object = created('Deployment', body);
  const warning =
    'spec.template.spec.terminationGracePeriodSeconds: must be >= 0; negative values are invalid and will be treated as 1';
  const warnings = kindOf('Deployment').warnings!;
  expect(warnings(object, null)).toEqual([warning]);
  expect(warnings(object, object)).toEqual([]);
  expect(warnings(object, { ...object, metadata: { ...object.metadata, generation: 1 } })).toEqual([warning]);
});

test('deleting a Job without a policy warns that its pods stay', () => {
  expect(kindOf('Job').deletionWarning).toMatch(/^child pods are preserved by default/);
  expect(kindOf('ReplicationController').deletionWarning).toBeUndefined();
});
