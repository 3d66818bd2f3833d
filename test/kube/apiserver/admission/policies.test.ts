import { beforeEach, describe, expect, it } from 'vitest';
import { ValidatingPolicies } from '../../../../src/kube/apiserver/admission/validating-policies.js';
import { builtinKinds } from '../../../../src/kube/apiserver/kinds/index.js';
import type { AdmissionRequest } from '../../../../src/kube/apiserver/rest/admission.js';
import { admissionRequest, FakeCluster, refused } from '../../support/fake-cluster.js';

let cluster: FakeCluster;
beforeEach(() => {
  cluster = new FakeCluster();
  cluster.seed({ apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'default', labels: { env: 'prod' } } });
});

const GROUP = 'admissionregistration.k8s.io';
const resourceRules = [{ apiGroups: ['apps'], apiVersions: ['v1'], operations: ['*'], resources: ['deployments'] }];
const kinds = builtinKinds();

/** Stores an object with its defaults. */
function register(kind: string, name: string, spec: object): void {
  const object: any = { apiVersion: `${GROUP}/v1`, kind, metadata: { name }, spec: structuredClone(spec) };
  const found = kinds.findKind(GROUP, 'v1', kind)!;
  found.setDefaults!(object);
  expect(found.validate!(object)).toEqual([]);
  cluster.seed(object);
}
const policy = (spec: object, name = 'p') =>
  register('ValidatingAdmissionPolicy', name, { matchConstraints: { resourceRules }, ...spec });
function bind({ paramRef, ...spec }: any = {}, name = 'b', policyName = 'p'): void {
  const params = paramRef && { paramRef: { parameterNotFoundAction: 'Deny', ...paramRef } };
  register('ValidatingAdmissionPolicyBinding', name, { policyName, validationActions: ['Deny'], ...spec, ...params });
}

const deployment = (replicas: number, labels = {}) => ({
  ...{ apiVersion: 'apps/v1', kind: 'Deployment', metadata: { name: 'web', labels }, spec: { replicas } },
});
async function validate(replicas = 7, more: Partial<AdmissionRequest> = {}): Promise<string[]> {
  const request = admissionRequest({ object: deployment(replicas), ...more, kind: 'Deployment' });
  const authorizer = { authorize: async () => ({ allowed: false, reason: '' }) };
  await new ValidatingPolicies({ objects: cluster, authorizer }, cluster).validate(request);
  return request.warnings;
}
const small = { expression: 'object.spec.replicas <= 5' };

describe('a ValidatingAdmissionPolicy', () => {
  it('denies violating requests once it is bound', async () => {
    policy({ validations: [small] });
    expect(await validate()).toEqual([]);
    bind();
    expect(await refused(validate())).toMatchObject({
      code: 422,
      reason: 'Invalid',
      message: `deployments.apps "web" is forbidden: ValidatingAdmissionPolicy 'p' with binding 'b' denied request: failed expression: object.spec.replicas <= 5`,
      details: {
        causes: [
          {
            message: `ValidatingAdmissionPolicy 'p' with binding 'b' denied request: failed expression: object.spec.replicas <= 5`,
          },
        ],
      },
    });
    expect(await validate(5)).toEqual([]);
  });

  it.each<[object, string, number]>([
    [{ message: ' too many ' }, 'too many', 422],
    [{ messageExpression: "'at most 5, not ' + string(object.spec.replicas)", message: 'x' }, 'at most 5, not 7', 422],
    [{ messageExpression: "'a\\nb'", message: 'plain' }, 'plain', 422],
    [{ messageExpression: "'a text and a number: ' + object.spec.replicas" }, 'failed expression: .*', 422],
    [{ reason: 'Forbidden', message: 'no' }, 'no', 403],
    [{ reason: 'RequestEntityTooLarge', message: 'no' }, 'no', 413],
  ])('gives the reason of a denial: %j', async (more, message, code) => {
    policy({ validations: [{ ...small, ...more }] });
    bind();
    const error = await refused(validate());
    expect(error.message).toMatch(new RegExp(`denied request: ${message}$`));
    expect(error.code).toBe(code);
  });

  it('follows failurePolicy when an expression fails', async () => {
    const validations = [{ expression: 'object.spec.none > 1' }];
    policy({ validations });
    bind();
    expect((await refused(validate())).message).toContain(
      "denied request: expression 'object.spec.none > 1' resulted in error: no such key: none",
    );
    policy({ validations, failurePolicy: 'Ignore' });
    expect(await validate()).toEqual([]);
  });

  it('evaluates its variables lazily', async () => {
    const variables = [
      { name: 'limit', expression: "namespaceObject.metadata.labels['env'] == 'prod' ? 5 : 1" },
      { name: 'double', expression: 'variables.limit * 2' },
      { name: 'broken', expression: 'object.spec.none' },
    ];
    const validations = [
      { expression: 'object.spec.replicas <= variables.double', message: 'too many' },
      { expression: 'true || variables.broken == 1' },
    ];
    policy({ variables, validations });
    bind();
    expect(await validate(10)).toEqual([]);
    expect((await refused(validate(11))).message).toMatch(/too many$/);
    policy({ variables, validations: [{ expression: 'variables.broken == 1' }] });
    expect((await refused(validate())).message).toContain(
      'composited variable "broken" fails to evaluate: no such key: none',
    );
  });

  it('yields to other requests during a slow variable', async () => {
    const list = `[${Array.from({ length: 300 }, (_, i) => i).join()}]`;
    const variables = [
      { name: 'slow', expression: `${list}.all(x, ${list}.all(y, x + y >= object.spec.replicas - 1))` },
    ];
    policy({ variables, validations: [{ expression: 'variables.slow' }] });
    bind();
    expect(await validate(1)).toEqual([]);
  });

  it('is evaluated only for matching requests', async () => {
    const matchConditions = [{ name: 'c', expression: "object.metadata.labels['tier'] == 'web'" }];
    policy({ validations: [small], matchConditions });
    bind({ matchResources: { namespaceSelector: { matchLabels: { env: 'prod' } } } });
    expect(await validate(7, { object: deployment(7, { tier: 'db' }) })).toEqual([]);
    expect((await refused(validate(7, { object: deployment(7, { tier: 'web' }) }))).code).toBe(422);
    bind({ matchResources: { namespaceSelector: { matchLabels: { env: 'test' } } } });
    expect(await validate(7, { object: deployment(7, { tier: 'web' }) })).toEqual([]);
  });

  it('leaves out excluded resources and other names', async () => {
    policy({
      validations: [small],
      matchConstraints: { resourceRules, excludeResourceRules: [{ ...resourceRules[0], resourceNames: ['web'] }] },
    });
    bind();
    expect(await validate()).toEqual([]);
    policy({
      validations: [small],
      matchConstraints: { resourceRules: [{ ...resourceRules[0], resourceNames: ['other'] }] },
    });
    expect(await validate()).toEqual([]);
  });
});

describe('type checks of a ValidatingAdmissionPolicy', () => {
  const checked = async (spec: object, oldObject: any = null) => {
    const constraints = { matchConstraints: { resourceRules } };
    const object: any = { metadata: { name: 'p' }, spec: { ...constraints, ...spec }, status: oldObject?.status };
    const kind = kinds.findKind(GROUP, 'v1', 'ValidatingAdmissionPolicy')!;
    const tools = { objects: cluster, authorizer: { authorize: async () => ({ allowed: true, reason: '' }) } };
    await new ValidatingPolicies(tools, kinds).admit({
      ...admissionRequest({ object, oldObject, kind: 'ValidatingAdmissionPolicy' }),
      kind,
    });
    return object;
  };

  it('run when the policy is written', async () => {
    const [fine, wrong] = [
      await checked({ validations: [{ expression: 'object.spec.replicas > 1 && object.metadata.labels.size() < 9' }] }),
      await checked({
        variables: [{ name: 'n', expression: 'object.spec.replicas' }],
        validations: [{ expression: "object.spec.replicas > '1'", messageExpression: "'got ' + variables.n" }],
      }),
    ];
    expect(fine.status).toEqual({ observedGeneration: 1, typeChecking: {} });
    const warning = (start: string) => expect.stringMatching(start);
    expect(wrong.status.typeChecking.expressionWarnings).toEqual([
      {
        fieldRef: 'spec.validations[0].expression',
        warning: warning(
          "^apps/v1, Kind=Deployment: ERROR: <input>:1:22: found no matching overload for '_>_' applied to",
        ),
      },
      {
        fieldRef: 'spec.validations[0].messageExpression',
        warning: warning("found no matching overload for '_\\+_' applied to '\\(string, int\\)'"),
      },
    ]);
  });

  it('report on the newest generation', async () => {
    const old = { ...(await checked({ validations: [small] })), metadata: { name: 'p', generation: 3 } };
    expect((await checked({ validations: [small] }, old)).status.observedGeneration).toBe(3);
    expect((await checked({ validations: [small, small] }, old)).status.observedGeneration).toBe(4);
  });
});

describe('a ValidatingAdmissionPolicyBinding', () => {
  it('warns instead of denying with the action Warn', async () => {
    policy({ validations: [small] });
    bind({ validationActions: ['Warn', 'Audit'] });
    expect(await validate()).toEqual([
      "Validation failed for ValidatingAdmissionPolicy 'p' with binding 'b': failed expression: object.spec.replicas <= 5",
    ]);
  });

  describe('with parameters', () => {
    const limit = (name: string, most: number, labels = {}) =>
      cluster.seed({
        ...{ apiVersion: 'v1', kind: 'ConfigMap', metadata: { name, namespace: 'default', labels } },
        data: { most: `${most}` },
      });
    beforeEach(() => {
      policy({
        paramKind: { apiVersion: 'v1', kind: 'ConfigMap' },
        validations: [
          {
            expression: 'object.spec.replicas <= int(params.data.most)',
            messageExpression: 'string(params.data.most)',
          },
        ],
      });
    });

    it("finds parameters by name in the request's namespace", async () => {
      bind({ paramRef: { name: 'limits' } });
      expect((await refused(validate())).message).toContain(
        'failed to configure binding: no params found for policy binding with `Deny` parameterNotFoundAction',
      );
      limit('limits', 6);
      expect((await refused(validate())).message).toMatch(/denied request: 6$/);
      limit('limits', 7);
      expect(await validate()).toEqual([]);
    });

    it('applies all parameter objects that a selector matches, or none', async () => {
      bind({ paramRef: { selector: { matchLabels: { a: 'b' } }, parameterNotFoundAction: 'Allow' } });
      expect(await validate()).toEqual([]);
      limit('x', 9, { a: 'b' });
      limit('y', 3, { a: 'b' });
      limit('z', 1);
      expect((await refused(validate())).message).toMatch(/denied request: 3$/);
    });
  });
});

describe('an invalid ValidatingAdmissionPolicy is refused', () => {
  const kind = kinds.findKind(GROUP, 'v1', 'ValidatingAdmissionPolicy')!;
  const errorsOf = (spec: object): string[] => {
    const object: any = { metadata: { name: 'p' }, spec: { matchConstraints: { resourceRules }, ...spec } };
    kind.setDefaults!(object);
    return kind.validate!(object).map(({ field, message }) => `${field}: ${message.split('\n')[0]}`);
  };
  it.each<[object, string]>([
    [
      { validations: [{ expression: 'object.a ==' }] },
      'spec.validations[0].expression: Invalid value: "object.a ==": compilation failed: ERROR: <input>:1:12: ',
    ],
    [
      { validations: [{ expression: 'params.a == 1' }] },
      `compilation failed: ERROR: <input>:1:1: undeclared reference to 'params'`,
    ],
    [{ validations: [{ expression: '1' }] }, 'must evaluate to bool but got int'],
    [
      { validations: [{ expression: 'true', messageExpression: '1' }] },
      'spec.validations[0].messageExpression: Invalid value: "1": must evaluate to string but got int',
    ],
    [
      { validations: [{ expression: 'variables.b == 1' }], variables: [{ name: 'a', expression: '1' }] },
      `undefined field 'b'`,
    ],
    [
      { validations: [{ expression: 'true' }], variables: [{ name: 'a b', expression: '1' }] },
      'spec.variables[0].name: Invalid value: "a b": must be a valid CEL identifier',
    ],
    [{ validations: [{ expression: 'true', reason: 'No' }] }, 'spec.validations[0].reason: Unsupported value: "No"'],
    [
      { auditAnnotations: [{ key: 'k', valueExpression: '1' }] },
      'must evaluate to one of [string null_type] but got int',
    ],
    [{ validations: [{ expression: 'true' }], matchConstraints: undefined }, 'spec.matchConstraints: Required value'],
  ])('%j', (spec, expected) => {
    expect(errorsOf(spec)).toEqual([expect.stringContaining(expected)]);
  });
  it('without validations', () => {
    expect(errorsOf({})).toEqual([
      'spec.validations: Required value: validations or auditAnnotations must contain at least one item',
      'spec.auditAnnotations: Required value: validations or auditAnnotations must contain at least one item',
    ]);
  });
});
