// @module-tag extended
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import type { KubeObject } from '../../../../src/kube/api/object.js';
import type { Attributes } from '../../../../src/kube/api/request.js';
import { mutatingWebhooks } from '../../../../src/kube/apiserver/admission/mutating-webhooks.js';
import { validatingWebhooks } from '../../../../src/kube/apiserver/admission/validating-webhooks.js';
import type { Webhook } from '../../../../src/kube/apiserver/admission/webhook.js';
import { WebhookReviewer } from '../../../../src/kube/apiserver/admission/webhook-review.js';
import { builtinKinds } from '../../../../src/kube/apiserver/kinds/index.js';
import type { AdmissionPlugin, AdmissionRequest } from '../../../../src/kube/apiserver/rest/admission.js';
import { admissionRequest, FakeCluster, refused } from '../../support/fake-cluster.js';
import { patching, WebhookServer } from '../../support/webhook-server.js';

let server: WebhookServer;
let cluster: FakeCluster;
let reviewer: WebhookReviewer;

beforeAll(async () => {
  server = await WebhookServer.start(['127.0.0.1', 'hook.infra.svc']);
});
afterAll(() => server.stop());
beforeEach(() => {
  cluster = new FakeCluster();
  cluster.seed({ apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'default', labels: { env: 'prod' } } });
  server.requests.length = 0;
  server.paths.length = 0;
  server.answer = () => ({ allowed: true });
  reviewer = new WebhookReviewer({
    resolve: async (namespace, name) =>
      namespace === 'infra' && name === 'hook' ? { host: '127.0.0.1', port: server.port } : null,
  });
});
afterEach(() => reviewer.stop());

const rules = [{ operations: ['*'], apiGroups: ['*'], apiVersions: ['*'], resources: ['*'] }];

function hook(name: string, more: Partial<Webhook> = {}): Webhook {
  const clientConfig = { url: server.url(`/${name}`), caBundle: server.caBundle };
  return { name, clientConfig, rules, sideEffects: 'None', admissionReviewVersions: ['v1'], ...more };
}
function register(kind: 'Mutating' | 'Validating', name: string, ...webhooks: Webhook[]): void {
  const apiVersion = 'admissionregistration.k8s.io/v1';
  cluster.seed({ apiVersion, kind: `${kind}WebhookConfiguration`, metadata: { name }, webhooks });
}
function pod(labels: Record<string, string> = {}): KubeObject {
  return { apiVersion: 'v1', kind: 'Pod', metadata: { name: 'p', labels }, spec: { containers: [{ name: 'c' }] } };
}
/** Lets alice read all, and nothing else. */
const authorizer = {
  authorize: async ({ user, verb }: Attributes) => ({
    allowed: user.username === 'alice' && verb === 'get',
    reason: 'R',
  }),
};
const tools = () => ({ objects: cluster, authorizer });
const request = (more: Partial<AdmissionRequest> = {}) => admissionRequest({ object: pod(), ...more, kind: 'Pod' });
const validate = (given: AdmissionRequest = request()) =>
  validatingWebhooks(reviewer, tools(), cluster).validate(given);
const mutate = (given: AdmissionRequest, again: AdmissionPlugin[] = []) =>
  mutatingWebhooks(reviewer, tools(), cluster, again).admit(given);

describe('a webhook call', () => {
  it('carries the AdmissionReview and the remaining timeout', async () => {
    register('Validating', 'v', hook('v.example.com', { timeoutSeconds: 7 }));
    const oldObject = pod({ a: 'b' });
    await validate(
      request({
        operation: 'UPDATE',
        oldObject,
        subresource: '',
        options: { kind: 'UpdateOptions', apiVersion: 'meta.k8s.io/v1', fieldManager: 'kubectl' },
      }),
    );
    expect(server.paths).toEqual(['/v.example.com?timeout=7s']);
    expect(server.requests).toEqual([
      {
        uid: expect.stringMatching(/^[0-9a-f-]{36}$/),
        kind: { group: '', version: 'v1', kind: 'Pod' },
        resource: { group: '', version: 'v1', resource: 'pods' },
        requestKind: { group: '', version: 'v1', kind: 'Pod' },
        requestResource: { group: '', version: 'v1', resource: 'pods' },
        name: 'p',
        namespace: 'default',
        operation: 'UPDATE',
        userInfo: { username: 'alice', groups: ['system:authenticated'] },
        object: pod(),
        oldObject,
        dryRun: false,
        options: { kind: 'UpdateOptions', apiVersion: 'meta.k8s.io/v1', fieldManager: 'kubectl' },
      },
    ]);
  });

  it("goes to an endpoint of the Service, and checks the certificate for the Service's name", async () => {
    const service = { namespace: 'infra', name: 'hook', path: '/check' };
    register('Validating', 'v', hook('v.example.com', { clientConfig: { service, caBundle: server.caBundle } }));
    await validate();
    expect(server.paths).toEqual(['/check?timeout=10s']);
    const other = { ...service, name: 'other' };
    register('Validating', 'v', hook('v.example.com', { clientConfig: { service: other, caBundle: server.caBundle } }));
    expect((await refused(validate())).message).toBe(
      'Internal error occurred: failed calling webhook "v.example.com": failed to call webhook: Post "https://other.infra.svc:443/check?timeout=10s": no endpoints available for service "other"',
    );
  });

  it('uses the normalized path of its URL', async () => {
    const url = `${server.url('/')}/a//b/`;
    register('Validating', 'v', hook('v.example.com', { clientConfig: { url, caBundle: server.caBundle } }));
    await validate();
    expect(server.paths).toEqual(['/a/b?timeout=10s']);
  });

  it('reuses its connection', async () => {
    register('Validating', 'v', hook('v.example.com'));
    const before = server.connections;
    for (let i = 0; i < 5; i++) await validate();
    expect(server.connections - before).toBe(1);
  });

  it('passes warnings on', async () => {
    register('Validating', 'v', hook('v.example.com'));
    server.answer = () => ({ allowed: true, warnings: ['old', 'x'.repeat(300)] });
    const given = request();
    await validate(given);
    expect(given.warnings).toEqual(['old', 'x'.repeat(256)]);
  });
});

describe("a webhook's denial", () => {
  it.each<[string, Record<string, unknown>, number, string, string]>([
    ['with a message', { status: { message: 'no sidecar' } }, 400, '', 'denied the request: no sidecar'],
    [
      'with a code',
      { status: { code: 422, message: 'bad', reason: 'Invalid' } },
      422,
      'Invalid',
      'denied the request: bad',
    ],
    ['with a reason', { status: { reason: 'Conflict', code: 409 } }, 409, 'Conflict', 'denied the request: Conflict'],
    ['without a message', {}, 400, '', 'denied the request without explanation'],
    ['with the code of a success', { status: { code: 200 } }, 400, '', 'denied the request without explanation'],
  ])('%s', async (_name, response, code, reason, words) => {
    register('Validating', 'v', hook('envoy.example.com'));
    server.answer = () => ({ allowed: false, ...response });
    expect(await refused(validate())).toMatchObject({
      code,
      reason,
      message: `admission webhook "envoy.example.com" ${words}`,
    });
  });

  it('of version v1beta1 needs no uid', async () => {
    register('Validating', 'v', hook('w', { admissionReviewVersions: ['v2', 'v1beta1', 'v1'] }));
    server.answer = () =>
      JSON.stringify({ apiVersion: 'admission.k8s.io/v1beta1', kind: 'AdmissionReview', response: { allowed: false } });
    expect((await refused(validate())).message).toBe('admission webhook "w" denied the request without explanation');
  });

  it('is that of the first webhook in order, although all are called', async () => {
    register('Validating', 'b', hook('b1'), hook('b2'));
    register('Validating', 'a', hook('a1'));
    server.answer = (_request, path) => ({ allowed: path.startsWith('/a1'), status: { message: path } });
    expect((await refused(validate())).message).toMatch(/^admission webhook "b1" denied the request: \/b1/);
    expect(server.paths.map((path) => path.slice(0, 3)).sort()).toEqual(['/a1', '/b1', '/b2']);
  });
});

describe('a failed webhook call', () => {
  const failing = (name: string, more: Partial<Webhook> = {}) => register('Validating', 'v', hook(name, more));
  const prefix = (name: string) =>
    `Internal error occurred: failed calling webhook "${name}": failed to call webhook: Post "${server.url(`/${name}?timeout=10s`)}": `;

  it.each<[string, () => unknown, string]>([
    ['another status', () => 500, 'the server answered 500: no'],
    ['no JSON', () => '{', "Expected property name or '}' in JSON at position 1"],
  ])('%s', async (_name, answer, words) => {
    failing('w');
    server.answer = answer as never;
    const error = await refused(validate());
    expect(error).toMatchObject({ code: 500, reason: 'InternalError' });
    expect(error.message.startsWith(prefix('w') + words)).toBe(true);
  });

  it.each<[string, unknown, string]>([
    [
      '{"kind":"x"}',
      '{"kind":"x","apiVersion":"v1"}',
      'expected webhook response of admission.k8s.io/v1, Kind=AdmissionReview, got v1/, Kind=x',
    ],
    [
      '{"apiVersion":5}',
      '{"apiVersion":5}',
      'expected webhook response of admission.k8s.io/v1, Kind=AdmissionReview, got 5/, Kind=',
    ],
    ['no response', '{"apiVersion":"admission.k8s.io/v1","kind":"AdmissionReview"}', 'webhook response is missing'],
    ['warnings that are not strings', { allowed: true, warnings: [5] }, 'response.warnings is no list of strings'],
    ['another uid', { uid: 'x', allowed: true }, 'expected response.uid="'],
    [
      'a patch of no type',
      { allowed: true, patch: 'W10=' },
      'webhook returned response.patch but not response.patchType',
    ],
    [
      'a patch of another type',
      { allowed: true, patch: 'W10=', patchType: 'Merge' },
      'webhook returned invalid response.patchType of "Merge"',
    ],
  ])('%s', async (_name, answer, words) => {
    failing('w');
    server.answer = () => answer as never;
    const start = `Internal error occurred: failed calling webhook "w": received invalid webhook response: ${words}`;
    expect((await refused(validate())).message.slice(0, start.length)).toBe(start);
  });

  it('is reported after a timeout', async () => {
    failing('w', { timeoutSeconds: 1 });
    server.answer = () => 'hang';
    expect((await refused(validate())).message).toBe(`${prefix('w').replace('10s', '1s')}context deadline exceeded`);
  });

  it('is reported for an untrusted or unreachable server', async () => {
    failing('w', { clientConfig: { url: server.url('/w') } });
    expect((await refused(validate())).message).toMatch(/^Internal error .*: x509: .* unknown authority/);
    failing('w', { clientConfig: { url: 'https://127.0.0.1:1/w' } });
    expect((await refused(validate())).message).toMatch(/connect ECONNREFUSED 127.0.0.1:1$/);
    failing('w', { clientConfig: { url: server.url('/w').replace('https', 'http') } });
    expect((await refused(validate())).message).toMatch(/is not https$/);
  });

  it('is ignored with failurePolicy Ignore, but a denial is not', async () => {
    failing('w', { failurePolicy: 'Ignore' });
    server.answer = () => 500;
    await validate();
    server.answer = () => ({ allowed: false });
    expect((await refused(validate())).code).toBe(400);
  });

  it('is reported for an unsupported AdmissionReview version', async () => {
    failing('w', { admissionReviewVersions: ['v2'] });
    expect((await refused(validate())).code).toBe(500);
  });
});

describe('webhooks on a dry run', () => {
  it.each([
    ['None', true],
    ['NoneOnDryRun', true],
    ['Some', false],
    ['Unknown', false],
  ])('with side effects %s', async (sideEffects, asked) => {
    register('Validating', 'v', hook('w', { sideEffects }));
    if (asked) await validate(request({ dryRun: true }));
    else {
      expect(await refused(validate(request({ dryRun: true })))).toMatchObject({
        code: 400,
        reason: 'BadRequest',
        message: 'admission webhook "w" does not support dry run',
      });
    }
    expect(server.requests.map((review) => review.dryRun)).toEqual(asked ? [true] : []);
  });
});

describe('webhook matching', () => {
  const rule = (more: object) => ({ rules: [{ ...rules[0]!, ...more }] });

  it.each<[string, Partial<Webhook>, Partial<AdmissionRequest>, boolean]>([
    ['no rules', { rules: [] }, {}, false],
    ['the operation', rule({ operations: ['CREATE', 'DELETE'] }), {}, true],
    ['another operation', rule({ operations: ['UPDATE'] }), {}, false],
    ['the group', rule({ apiGroups: ['', 'apps'] }), {}, true],
    ['another group', rule({ apiGroups: ['apps'] }), {}, false],
    ['another version', rule({ apiVersions: ['v1beta1'] }), {}, false],
    ['the resource', rule({ resources: ['pods'] }), {}, true],
    ['the resource, not its subresources', rule({ resources: ['pods', '*'] }), { subresource: 'status' }, false],
    ['a subresource', rule({ resources: ['pods/status'] }), { subresource: 'status' }, true],
    ['all subresources', rule({ resources: ['pods/*'] }), { subresource: 'status' }, true],
    ['a subresource of any resource', rule({ resources: ['*/status'] }), { subresource: 'status' }, true],
    ['everything', rule({ resources: ['*/*'] }), { subresource: 'status' }, true],
    ['scope Namespaced', rule({ scope: 'Namespaced' }), {}, true],
    ['scope Cluster', rule({ scope: 'Cluster' }), {}, false],
    ['labels of the object', { objectSelector: { matchLabels: { a: 'b' } } }, { object: pod({ a: 'b' }) }, true],
    ['labels that the object lacks', { objectSelector: { matchLabels: { a: 'b' } } }, {}, false],
    [
      'labels of the old object',
      { objectSelector: { matchLabels: { a: 'b' } } },
      { operation: 'UPDATE', oldObject: pod({ a: 'b' }) },
      true,
    ],
    ['labels of the namespace', { namespaceSelector: { matchLabels: { env: 'prod' } } }, {}, true],
    [
      'labels that the namespace lacks',
      { namespaceSelector: { matchExpressions: [{ key: 'env', operator: 'NotIn', values: ['prod'] }] } },
      {},
      false,
    ],
  ])('%s', async (_name, more, given, asked) => {
    register('Validating', 'v', hook('w', more));
    await validate(request(given));
    expect(server.requests.length).toBe(asked ? 1 : 0);
  });

  it('matches namespaces by their own labels, and never webhook configurations', async () => {
    register('Validating', 'v', hook('w', { namespaceSelector: { matchLabels: { a: 'b' } } }));
    const namespace = (labels: Record<string, string>) =>
      admissionRequest({ kind: 'Namespace', object: { apiVersion: 'v1', kind: 'Namespace', metadata: { labels } } });
    await validate(namespace({ a: 'b' }));
    await validate(namespace({}));
    expect(server.requests).toHaveLength(1);
    register('Validating', 'v', hook('w'));
    register('Mutating', 'm', hook('m'));
    for (const kind of ['ValidatingWebhookConfiguration', 'MutatingWebhookConfiguration']) {
      const object = { apiVersion: 'x/v1', kind, metadata: { name: 'w' } };
      await validate(admissionRequest({ kind, object }));
      await mutate(admissionRequest({ kind, object }));
    }
    expect(server.requests).toHaveLength(1);
  });
});

describe('webhooks for another version of a kind', () => {
  const kinds = builtinKinds();
  const scaler = (): AdmissionRequest => {
    const kind = kinds.find('autoscaling', 'v1', 'horizontalpodautoscalers')!;
    const object = {
      apiVersion: 'autoscaling/v1',
      kind: kind.kind,
      metadata: { name: 'h', namespace: 'default' },
      spec: {
        scaleTargetRef: { apiVersion: 'apps/v1', kind: 'Deployment', name: 'd' },
        minReplicas: 1,
        maxReplicas: 3,
        targetCPUUtilizationPercentage: 50,
      },
    };
    return { ...request({ object, name: 'h' }), kind };
  };
  const v2 = { rules: [{ ...rules[0]!, apiGroups: ['autoscaling'], apiVersions: ['v2'] }] };

  it('see and patch the object in the version that they ask for', async () => {
    register('Mutating', 'm', hook('m', v2));
    server.answer = () =>
      patching(
        { op: 'test', path: '/spec/metrics/0/resource/target/averageUtilization', value: 50 },
        { op: 'replace', path: '/spec/metrics/0/resource/target/averageUtilization', value: 70 },
      );
    const given = scaler();
    await mutatingWebhooks(reviewer, tools(), kinds, []).admit(given);
    expect(server.requests[0]).toMatchObject({
      kind: { group: 'autoscaling', version: 'v2', kind: 'HorizontalPodAutoscaler' },
      requestKind: { group: 'autoscaling', version: 'v1', kind: 'HorizontalPodAutoscaler' },
      object: { apiVersion: 'autoscaling/v2' },
    });
    expect(given.object).toMatchObject({ apiVersion: 'autoscaling/v1', spec: { targetCPUUtilizationPercentage: 70 } });
  });

  it('are not called with matchPolicy Exact', async () => {
    register('Validating', 'v', hook('v', { ...v2, matchPolicy: 'Exact' }));
    await validatingWebhooks(reviewer, tools(), kinds).validate(scaler());
    expect(server.requests).toEqual([]);
  });
});

describe('matchConditions of webhooks', () => {
  const conditions = (...expressions: string[]) =>
    expressions.map((expression, i) => ({ name: `condition-${i}`, expression }));
  it.each([
    ['object.metadata.name == "p"', true],
    ['object.metadata.name.startsWith("q")', false],
    ['request.operation == "CREATE" && !("system:nodes" in request.userInfo.groups)', true],
    ['request.kind.kind == "Pod" && request.resource.resource == "pods" && request.namespace == "default"', true],
    ['oldObject == null', true],
    ['namespaceObject.metadata.labels["env"] == "prod"', true],
    ['namespaceObject.metadata.labels.env != "prod"', false],
    ['has(object.spec.hostNetwork)', false],
    ['authorizer.group("").resource("pods").namespace("default").check("get").allowed()', true],
    ['authorizer.group("").resource("pods").check("delete").allowed()', false],
    ['authorizer.requestResource.check("get").reason() == "R"', true],
    ['authorizer.serviceAccount("default", "robot").path("/healthz").check("get").allowed()', false],
  ])('select the requests: %s', async (expression, asked) => {
    register('Validating', 'v', hook('v', { matchConditions: conditions(expression) }));
    register('Mutating', 'm', hook('m', { matchConditions: conditions('true', expression) }));
    await validate();
    await mutate(request());
    expect(server.requests.length).toBe(asked ? 2 : 0);
  });

  it('refuse the request on an error, unless failures are ignored or another condition is false', async () => {
    const failing = conditions('object.spec.none == 1', 'object.spec.nothing.x == 1');
    register('Validating', 'v', hook('v', { matchConditions: failing }));
    expect(await refused(validate())).toMatchObject({
      code: 403,
      message:
        "pods \"p\" is forbidden: [expression 'object.spec.none == 1' resulted in error: no such key: none, expression 'object.spec.nothing.x == 1' resulted in error: no such key: nothing]",
    });
    register('Validating', 'v', hook('v', { matchConditions: failing, failurePolicy: 'Ignore' }));
    await validate();
    register('Validating', 'v', hook('v', { matchConditions: [...failing, ...conditions('false')] }));
    await validate();
    expect(server.requests).toEqual([]);
  });

  it('are compiled when the webhook is written', () => {
    const kind = builtinKinds().findKind('admissionregistration.k8s.io', 'v1', 'ValidatingWebhookConfiguration')!;
    const wrong = conditions('object.metadata.name ==', 'object.spec', 'params.a == 1', ' ');
    const object: any = { metadata: { name: 'a' }, webhooks: [hook('a.example.com', { matchConditions: wrong })] };
    const errors = kind.validate!(object).filter(({ field }) => field.includes('matchConditions'));
    expect(errors.map(({ field, message }) => `${field}: ${message.split('\n')[0]}`)).toEqual([
      expect.stringMatching(
        /^webhooks\[0\]\.matchConditions\[0\]\.expression: Invalid value: "object.metadata.name ==": compilation failed: ERROR: <input>:1:24: Syntax error: /,
      ),
      'webhooks[0].matchConditions[1].expression: Invalid value: "object.spec": must evaluate to bool but got dyn',
      expect.stringContaining("undeclared reference to 'params'"),
      'webhooks[0].matchConditions[3].expression: Required value',
    ]);
  });
});

describe('mutating webhooks', () => {
  const addLabel = (name: string) => patching({ op: 'add', path: `/metadata/labels/${name}`, value: 'y' });

  it('run one after another, ordered by name', async () => {
    register('Mutating', 'b', hook('b1'));
    register('Mutating', 'a', hook('a1'), hook('a2'));
    server.answer = (_request, path) => addLabel(path.slice(1, 3));
    const given = request();
    await mutate(given);
    expect(server.paths.map((path) => path.slice(1, 3))).toEqual(['a1', 'a2', 'b1']);
    expect(server.requests.map((review) => Object.keys(review.object.metadata.labels))).toEqual([
      [],
      ['a1'],
      ['a1', 'a2'],
    ]);
    expect(given.object!.metadata.labels).toEqual({ a1: 'y', a2: 'y', b1: 'y' });
  });

  it('can inject a container, which earlier plug-ins then see', async () => {
    register('Mutating', 'm', hook('envoy'));
    server.answer = () => patching({ op: 'add', path: '/spec/containers/-', value: { name: 'envoy' } });
    const given = request();
    const seen: number[] = [];
    await mutate(given, [{ name: 'x', admit: async ({ object }) => void seen.push(object!.spec.containers.length) }]);
    expect(given.object!.spec.containers).toEqual([{ name: 'c' }, { name: 'envoy' }]);
    expect(seen).toEqual([2]);
  });

  it('are reinvoked on request if a later webhook changed the object', async () => {
    register(
      'Mutating',
      'm',
      hook('a', { reinvocationPolicy: 'IfNeeded' }),
      hook('b', { reinvocationPolicy: 'IfNeeded' }),
    );
    server.answer = (_request, path) => (path.startsWith('/b') ? addLabel('b') : { allowed: true });
    await mutate(request());
    expect(server.paths.map((path) => path.slice(1, 2))).toEqual(['a', 'b', 'a']);
    server.paths.length = 0;
    server.answer = () => ({ allowed: true });
    await mutate(request());
    expect(server.paths.map((path) => path.slice(1, 2))).toEqual(['a', 'b']);
  });

  it('fail the request if their patch does not apply', async () => {
    register('Mutating', 'm', hook('a', { failurePolicy: 'Ignore' }));
    server.answer = () => patching({ op: 'replace', path: '/spec/none/x', value: 1 });
    expect(await refused(mutate(request()))).toMatchObject({ code: 500, reason: 'InternalError' });
  });

  it('have unknown fields dropped from their result, and wrong types refused', async () => {
    register('Mutating', 'm', hook('a'));
    const object = pod();
    const given = { ...request({ object }), kind: builtinKinds().find('', 'v1', 'pods')! };
    server.answer = () =>
      patching(
        { op: 'add', path: '/spec/colour', value: 'red' },
        { op: 'add', path: '/spec/overhead', value: { memory: '1024Mi' } },
      );
    await mutate(given);
    expect(object.spec).toMatchObject({ containers: [{ name: 'c', resources: {} }], overhead: { memory: '1Gi' } });
    expect(JSON.stringify(object)).not.toContain('colour');
    server.answer = () => patching({ op: 'add', path: '/spec/hostNetwork', value: 'yes' });
    expect(await refused(mutate(given))).toMatchObject({ code: 500, reason: 'InternalError' });
    expect(object.spec.hostNetwork).toBeUndefined();
  });

  it('can deny a request', async () => {
    register('Mutating', 'm', hook('a'));
    server.answer = () => ({ allowed: false, status: { message: 'no' } });
    expect((await refused(mutate(request()))).message).toBe('admission webhook "a" denied the request: no');
  });
});
