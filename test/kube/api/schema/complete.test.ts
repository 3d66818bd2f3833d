/** Fields that an object always has, and defaults. Source: answers of a kube-apiserver 1.33. */
import { expect, test } from 'vitest';
import { complete, hasDefaults } from '../../../../src/kube/api/schema/complete.js';
import { schemaOf } from '../../../../src/kube/api/types/index.js';

/** Times that are no pointers in Go are null. */
const METADATA = { creationTimestamp: null };
const EMPTY_TEMPLATE = {
  metadata: METADATA,
  spec: {
    dnsPolicy: 'ClusterFirst',
    restartPolicy: 'Always',
    schedulerName: 'default-scheduler',
    securityContext: {},
    terminationGracePeriodSeconds: 30,
  },
};
const DEPLOYMENT = {
  progressDeadlineSeconds: 600,
  revisionHistoryLimit: 10,
  strategy: { type: 'RollingUpdate' },
  template: EMPTY_TEMPLATE,
};

test.each([
  ['apps.v1/DeploymentSpec', { replicas: 0 }, { replicas: 0, ...DEPLOYMENT }],
  ['apps.v1/Deployment', { spec: { replicas: 2, ...DEPLOYMENT } }, { metadata: METADATA, status: {} }],
  ['scheduling.v1/PriorityClass', {}, { metadata: METADATA, preemptionPolicy: 'PreemptLowerPriority', value: 0 }],
  ['autoscaling.v1/HorizontalPodAutoscalerStatus', {}, { currentReplicas: 0, desiredReplicas: 0 }],
  ['core.v1/PodCondition', { type: 'Ready' }, { status: '', lastProbeTime: null, lastTransitionTime: null }],
  ['core.v1/ResourceFieldSelector', { resource: 'limits.cpu' }, { divisor: '0' }],
  ['core.v1/ContainerPort', { hostPort: 1 }, { containerPort: 0, protocol: 'TCP' }],
  ['core.v1/PersistentVolumeClaimSpec', { volumeMode: 'Block' }, { resources: {} }],
])('completion with defaults: %s', (ref, given, added) => {
  const object = structuredClone(given);
  complete(schemaOf(ref), object);
  expect(object).toEqual({ ...given, ...added });
});

test('kinds with only metadata and maps need no completion', () => {
  expect(hasDefaults(schemaOf('core.v1/ConfigMap'))).toBe(false);
  expect(hasDefaults(schemaOf('core.v1/Pod'))).toBe(true);
});
