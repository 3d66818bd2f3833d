import { expect, test } from 'vitest';
import { MutatingPolicies } from '../../../../src/kube/apiserver/admission/mutating-policies.js';
import { builtinKinds } from '../../../../src/kube/apiserver/kinds/index.js';
import { admissionRequest, FakeCluster, refused } from '../../support/fake-cluster.js';

const GROUP = 'admissionregistration.k8s.io';
const kinds = builtinKinds({ mutatingPolicies: true });
const resourceRules = [{ apiGroups: [''], apiVersions: ['v1'], operations: ['CREATE'], resources: ['pods'] }];

const apply = (expression: string) => ({ patchType: 'ApplyConfiguration', applyConfiguration: { expression } });
const patch = (expression: string) => ({ patchType: 'JSONPatch', jsonPatch: { expression } });

function made(kind: string, name: string, spec: object) {
  const object: any = { apiVersion: `${GROUP}/v1beta1`, kind, metadata: { name }, spec: structuredClone(spec) };
  const found = kinds.findKind(GROUP, 'v1beta1', kind)!;
  found.setDefaults!(object);
  return { object, errors: found.validate!(object).map(({ field, message }) => `${field}: ${message}`) };
}
const policy = (spec: object, name = 'p') =>
  made('MutatingAdmissionPolicy', name, { matchConstraints: { resourceRules }, reinvocationPolicy: 'Never', ...spec });

/** Returns a pod after both runs of these policies. */
async function mutated(...specs: object[]): Promise<any> {
  const stored = specs.flatMap((spec, i) => [
    policy(spec, `p${i}`),
    made('MutatingAdmissionPolicyBinding', `b${i}`, { policyName: `p${i}` }),
  ]);
  expect(stored.flatMap(({ errors }) => errors)).toEqual([]);
  const objects = Object.assign(new FakeCluster(), {
    list: async (_group: string, plural: string) =>
      stored
        .map(({ object }) => object)
        .filter(({ kind }) => kinds.findKind(GROUP, 'v1beta1', kind)!.plural === plural),
  });
  const plugin = new MutatingPolicies(
    { objects, authorizer: { authorize: async () => ({ allowed: false, reason: '' }) } },
    kinds,
  );
  const spec = { containers: [{ name: 'app', image: 'app:1' }] };
  const request = admissionRequest({
    kind: 'Pod',
    object: { apiVersion: 'v1', kind: 'Pod', metadata: { name: 'a' }, spec },
  });
  Object.assign(request, { kind: kinds.findKind('', 'v1', 'Pod') });
  await plugin.admit(request);
  if (plugin.wasApplied(request)) await plugin.admit(request);
  return request.object;
}

test('mutating policies are served as v1, and as v1beta1 only if asked for', () => {
  expect(builtinKinds().findResource(GROUP, 'mutatingadmissionpolicies')?.version).toBe('v1');
  expect(builtinKinds().find(GROUP, 'v1beta1', 'mutatingadmissionpolicies')).toBeUndefined();
  expect(kinds.find(GROUP, 'v1beta1', 'mutatingadmissionpolicies')).toBeDefined();
});

test('an ApplyConfiguration merges lists by their keys, and new items get defaults', async () => {
  const sidecar = 'Object.spec.containers{name: "proxy", image: variables.image, ?workingDir: object.?spec.hostname}';
  const { spec } = await mutated({
    variables: [{ name: 'image', expression: '"proxy:" + object.metadata.name' }],
    mutations: [apply(`Object{spec: Object.spec{containers: [${sidecar}]}}`)],
  });
  expect(spec.containers).toMatchObject([{ name: 'app' }, { image: 'proxy:a', imagePullPolicy: 'IfNotPresent' }]);
});

test('each JSON patch of a policy sees the one before it, and one whose test fails changes nothing', async () => {
  const { metadata } = await mutated({
    mutations: [
      patch('[JSONPatch{op: "add", path: "/metadata/labels", value: {"a": "b"}}]'),
      patch(
        '[JSONPatch{op: "add", path: "/metadata/labels/" + jsonpatch.escapeKey("x/y"), value: object.metadata.labels.a}]',
      ),
      patch(
        '[JSONPatch{op: "remove", path: "/metadata/labels"}, JSONPatch{op: "test", path: "/kind", value: "Other"}]',
      ),
    ],
  });
  expect(metadata.labels).toEqual({ a: 'b', 'x/y': 'b' });
});

test('only a mutating policy with IfNeeded runs a second time', async () => {
  const counting = (key: string, reinvocationPolicy: string) => ({
    reinvocationPolicy,
    mutations: [
      apply(`Object{metadata: Object.metadata{labels: {"${key}": object.metadata.?labels.${key}.orValue("") + "x"}}}`),
    ],
  });
  expect((await mutated(counting('a', 'IfNeeded'), counting('b', 'Never'))).metadata.labels).toEqual({
    a: 'xx',
    b: 'x',
  });
});

test.each([
  [apply('Object{spec: Object.spec{tolerations: [Object.spec.tolerations{key: "a"}]}}'), 403, 'atomic arrays'],
  [apply('Object{spec: Object.status{}}'), 403, 'unexpected type name "Object.status", expected "Object.spec"'],
  [apply('Object{spec: Object.spec{other: 1}}'), 403, 'field not declared in schema'],
  [apply(`Object{spec: [[1]]${'.map(x, dyn([x, x]))'.repeat(40)}}`), 403, 'too large'],
  [patch('[JSONPatch{op: "remove", path: "/spec/other"}]'), 403, 'JSON Patch'],
  [patch('[JSONPatch{op: "add", path: "/spec/other", value: 1}]'), 500, 'unknown field "spec.other"'],
])('a mutation that fails denies the request: %j', async (mutation, code, message) => {
  expect(await refused(mutated({ mutations: [mutation] }))).toMatchObject({
    code,
    message: expect.stringContaining(message),
  });
  if (code === 403) await mutated({ mutations: [mutation], failurePolicy: 'Ignore' });
});

test.each([
  [{ mutations: [] }, 'spec.mutations: Required value'],
  [{ mutations: [apply('{"a": 1}')] }, 'must evaluate to Object but got map(string, int)'],
  [{ mutations: [patch('[JSONPatch{op: 1}]')] }, "expected type 'string' but found 'int'"],
  [{ mutations: [{ ...patch('[]'), patchType: 'ApplyConfiguration' }] }, 'applyConfiguration: Required value'],
  [
    { mutations: [apply('Object{}')], variables: [{ name: 'a', expression: 'Object{}' }] },
    "undeclared reference to 'Object'",
  ],
])('an invalid mutating policy is refused: %j', (spec, expected) => {
  expect(policy(spec).errors[0]).toContain(expected);
});
