/** Rules of pods and workloads that relate several fields or two versions, which single spoiled fields do not reach. */
import { expect, test } from 'vitest';
import { acceptObject } from '../../../../src/kube/api/encoding/accept.js';
import type { FieldError } from '../../../../src/kube/api/field-error.js';
import { applyStrategicPatch } from '../../../../src/kube/api/patch/strategic-patch.js';
import { podRequests } from '../../../../src/kube/api/pod-resources.js';
import { listOf } from '../../../../src/kube/api/resource-amounts.js';
import {
  CONTAINER,
  created,
  HPA,
  JOB,
  kindOf,
  POD,
  refusals,
  stored,
  updateRefusals,
  WORKLOAD,
  withPaths,
} from './samples.js';

type Body = Record<string, any>;
const HARD = 'requiredDuringSchedulingIgnoredDuringExecution';
const pathsOf = (texts: readonly string[]) => texts.map((text) => text.split(': ')[0]);
const decoded = (name: string, value: Body) =>
  acceptObject({ value, duplicates: [] }, kindOf(name), 'Strict', () => {});

function statusRefusals(name: string, body: Body, before: Body, status: Body): string[] {
  const [old, object] = [before, status].map((each) => stored(name, { ...body, status: each }));
  kindOf(name).prepareForStatusUpdate?.(object!, old!, '');
  return kindOf(name).validateStatusUpdate!(object!, old!).map(({ field }: FieldError) => field);
}

const holds = (...types: string[]) => types.map((type) => ({ type, status: 'True' }));
const TIMES = { startTime: '2026-01-01T00:00:00Z', completionTime: '2026-01-01T00:01:00Z' };
const DONE = { ...TIMES, conditions: holds('SuccessCriteriaMet', 'Complete') };

test.each([
  [{}, DONE, []],
  [{}, { conditions: holds('Complete') }, ['status.conditions', 'status.completionTime', 'status.startTime']],
  [{}, { startTime: TIMES.startTime, conditions: holds('Failed') }, ['status.conditions']],
  [{}, { ...DONE, terminating: 1 }, ['status.terminating']],
  [{}, { active: 1, ready: 2 }, ['status.ready']],
  [{ failed: 2 }, { failed: 1 }, ['status.failed']],
  [{ conditions: holds('FailureTarget') }, {}, ['status.conditions']],
])('the status of a Job goes from %j to %j with the causes %j', (before, status, causes) => {
  expect(statusRefusals('Job', JOB, before, status)).toEqual(causes);
});

test('an index of a Job cannot both complete and fail', () => {
  const job = withPaths(JOB, {
    'spec.completionMode': 'Indexed',
    'spec.completions': 9,
    'spec.backoffLimitPerIndex': 1,
  });
  expect(statusRefusals('Job', job, {}, { completedIndexes: '0,4-6', failedIndexes: '1-3,7' })).toEqual([]);
  expect(statusRefusals('Job', job, {}, { completedIndexes: '0,4-6', failedIndexes: '1,6' })).toEqual([
    'status.failedIndexes',
  ]);
});

test('a Deployment has no more available than ready pods', () => {
  const status = { replicas: 2, readyReplicas: 1, availableReplicas: 2 };
  expect(statusRefusals('Deployment', WORKLOAD, {}, status)).toEqual(['status.availableReplicas']);
});

test('podIP fills podIPs and is an address, and a container that is never restarted stays ended', () => {
  expect(stored('Pod', { ...POD, status: { podIP: '192.0.2.1' } }).status.podIPs).toEqual([{ ip: '192.0.2.1' }]);
  expect(statusRefusals('Pod', POD, {}, { podIP: 'nowhere' })).toEqual(['status.podIPs[0]']);
  const [ended, running] = [{ terminated: {} }, { running: {} }].map((state) => ({
    containerStatuses: [{ name: 'c', state }],
  }));
  expect(statusRefusals('Pod', POD, ended!, running!)).toEqual([]);
  const never = withPaths(POD, { 'spec.restartPolicy': 'Never' });
  expect(statusRefusals('Pod', never, ended!, running!)).toEqual(['status.containerStatuses[0].state']);
});

test('a wrong name of a claim in the status of a pod is reported at its own field', () => {
  const pod = withPaths(POD, { 'spec.resourceClaims': [{ name: 'gpu', resourceClaimTemplateName: 'gpu' }] });
  const status = { resourceClaimStatuses: [{ name: 'gpu', resourceClaimName: 'A_' }] };
  expect(statusRefusals('Pod', pod, {}, status)).toEqual(['status.resourceClaimStatuses[0].resourceClaimName']);
});

const OWN_SELECTOR = { 'spec.selector.matchLabels.app': 'a', 'spec.template.metadata.labels.app': 'a' };
test.each([
  ['Job', JOB, OWN_SELECTOR, ['spec.selector']],
  ['Job', JOB, { ...OWN_SELECTOR, 'spec.manualSelector': true }, []],
  ['HorizontalPodAutoscaler', HPA, { 'spec.scaleTargetRef.apiVersion': 'v1' }, ['spec.scaleTargetRef.apiVersion']],
  ['Pod', POD, { 'spec.volumes': [{ name: 'v', projected: { sources: [{}] } }] }, []],
  ['Pod', POD, { 'spec.containers.0.resources.claims': [{ name: 'gpu' }] }, ['spec.containers[0].resources.claims[0]']],
  ['Pod', POD, { 'spec.resourceClaims': [{ name: 'gpu' }] }, ['spec.resourceClaims[0]']],
  [
    'Pod',
    POD,
    { 'spec.resources.requests.cpu': '1', 'spec.containers.0.resources.requests.cpu': '2' },
    ['spec.resources.requests[cpu]'],
  ],
  ['Pod', POD, { 'spec.os.name': 'windows', 'spec.securityContext.runAsUser': 0 }, ['spec.securityContext.runAsUser']],
] as const)('a new %s (case %#) has the causes of its fields', (kind, body, fields, causes) => {
  expect(pathsOf(refusals(kind, withPaths(body, fields)))).toEqual(causes);
});

test('a gated pod may narrow its choice of nodes, and not widen it', () => {
  const terms = `spec.affinity.nodeAffinity.${HARD}.nodeSelectorTerms`;
  const [a, b] = ['a', 'b'].map((key) => ({ key, operator: 'Exists' }));
  const old = withPaths(POD, {
    'spec.schedulingGates': [{ name: 'wait' }],
    'spec.nodeSelector.disk': 'ssd',
    [terms]: [{ matchExpressions: [a] }],
  });
  const causes = (fields: Body) => pathsOf(updateRefusals('Pod', old, withPaths(old, fields)));
  expect(causes({ 'spec.nodeSelector.zone': 'a', [terms]: [{ matchExpressions: [a, b] }] })).toEqual([]);
  expect(causes({ 'spec.nodeSelector.disk': 'hdd' })).toEqual(['spec.nodeSelector']);
  expect(causes({ [terms]: [{ matchExpressions: [b] }] })).toEqual([`${terms}[0]`]);
  expect(causes({ 'spec.affinity.podAffinity': {} })).toEqual(['spec']);
});

test('the label keys of an affinity go into its selector when the pod is created', () => {
  const term = { topologyKey: 'zone', labelSelector: {}, matchLabelKeys: ['version', 'other'] };
  const pod = created(
    'Pod',
    withPaths(POD, { 'metadata.labels.version': 'two', [`spec.affinity.podAffinity.${HARD}`]: [term] }),
  );
  expect(pod.spec.affinity.podAffinity[HARD][0].labelSelector).toEqual({
    matchExpressions: [{ key: 'version', operator: 'In', values: ['two'] }],
  });
});

test('limits of a whole pod give its requests and its class', () => {
  const limits = { cpu: '2', memory: '1Gi' };
  const whole = created('Pod', withPaths(POD, { 'spec.resources': { limits } }));
  expect([whole.status.qosClass, listOf(podRequests(whole))]).toEqual(['Guaranteed', limits]);
  const containers = [{ ...CONTAINER, resources: { requests: { cpu: '1' } } }];
  const shared = created('Pod', { spec: { containers, resources: { limits } } });
  expect([shared.status.qosClass, shared.spec.resources.requests]).toEqual(['Burstable', { ...limits, cpu: '1' }]);
});

test("a Deployment's ReplicaSet keeps a gated field of its template, and another one loses it", () => {
  const body = withPaths(WORKLOAD, { 'spec.template.spec.schedulingGroup.podGroupName': 'a' });
  const ownerReferences = [{ apiVersion: 'apps/v1', kind: 'Deployment', name: 'web', uid: 'u', controller: true }];
  expect(created('ReplicaSet', body).spec.template.spec).not.toHaveProperty('schedulingGroup');
  expect(created('ReplicaSet', { ...body, metadata: { ownerReferences } }).spec.template.spec).toHaveProperty(
    'schedulingGroup',
  );
});

test('a request of zero beside a limit makes a pod Burstable', () => {
  const resources = { requests: { cpu: '0' }, limits: { cpu: '1', memory: '1Gi' } };
  expect(created('Pod', { spec: { containers: [{ ...CONTAINER, resources }] } }).status.qosClass).toBe('Burstable');
});

test('an empty list of scaling policies is refused, and gets no default', () => {
  const name = 'autoscaling/v2 HorizontalPodAutoscaler';
  const sent = decoded(name, withPaths(HPA, { 'spec.behavior.scaleDown.policies': [] }));
  expect(pathsOf(refusals(name, sent))).toEqual(['spec.behavior.scaleDown.policies']);
});

test('an empty list of claims is refused for a whole pod, and dropped from a container', () => {
  const withClaims = (path: string) => decoded('Pod', withPaths(POD, { [`${path}.resources.claims`]: [] }));
  expect(pathsOf(refusals('Pod', withClaims('spec')))).toEqual(['spec.resources.claims']);
  expect(created('Pod', withClaims('spec.containers.0')).spec.containers[0].resources).toEqual({});
});

test('an empty overhead is dropped from a template, and is no change of a pod', () => {
  const sent = decoded('Deployment', withPaths(WORKLOAD, { 'spec.template.spec.overhead': {} }));
  expect(created('Deployment', sent).spec.template.spec).not.toHaveProperty('overhead');
  expect(updateRefusals('Pod', POD, decoded('Pod', withPaths(POD, { 'spec.overhead': {} })))).toEqual([]);
});

test('a strategic patch replaces the whole selector of a PodDisruptionBudget', () => {
  const selecting = (matchLabels: Body) => ({ spec: { selector: { matchLabels } } });
  const patched = applyStrategicPatch(
    kindOf('PodDisruptionBudget').schema,
    selecting({ a: 'b' }),
    selecting({ c: 'd' }),
  );
  expect(patched).toEqual(selecting({ c: 'd' }));
});
