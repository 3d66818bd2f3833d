import { expect, test } from 'vitest';
import type { Authorizer } from '../../../../src/kube/apiserver/authz/index.js';
import { policyParamsGuard } from '../../../../src/kube/apiserver/authz/index.js';
import { builtinKinds } from '../../../../src/kube/apiserver/kinds/index.js';
import { admissionRequest, FakeCluster, refused } from '../../support/fake-cluster.js';

const GROUP = 'admissionregistration.k8s.io';
const POLICY = 'ValidatingAdmissionPolicy';
const BINDING = 'ValidatingAdmissionPolicyBinding';
const kinds = builtinKinds();
const paramKind = { apiVersion: 'v1', kind: 'Secret' };
const objectOf = (kind: string, spec: object) => ({ apiVersion: `${GROUP}/v1`, kind, metadata: { name: 'p' }, spec });

/** @param may the user's only right: `get secrets namespace/name` */
function write(kind: string, spec: object, may = '', old?: object): Promise<void> {
  const cluster = new FakeCluster();
  cluster.seed(objectOf(POLICY, { paramKind }));
  const authorizer = {
    authorize: async ({ verb, resource, namespace, name }) => ({
      allowed: may === `${verb} ${resource} ${namespace}/${name}`,
      reason: '',
    }),
  } as Authorizer;
  const oldObject = old === undefined ? null : objectOf(kind, old);
  const request = admissionRequest({ kind, object: objectOf(kind, spec), oldObject });
  return policyParamsGuard(authorizer, kinds, cluster).validate!(request);
}

test('the author of a policy must be allowed to read all objects of its paramKind', async () => {
  await write(POLICY, {});
  await write(POLICY, { paramKind }, 'get secrets /');
  expect((await refused(write(POLICY, { paramKind }))).message).toContain('must have "get" permission on all objects');
  await refused(write(POLICY, { paramKind: { apiVersion: 'example.com/v1', kind: 'Later' } }, 'get laters /'));
});

test('a changed expression needs the right to read the parameters, and changed metadata does not', async () => {
  await refused(write(POLICY, { paramKind, validations: [{ expression: 'false' }] }, '', { paramKind }));
  await write(POLICY, { paramKind }, '', { paramKind });
});

test('the author of a binding must be allowed to read the parameters that it names or selects', async () => {
  const named = { policyName: 'p', paramRef: { namespace: 'a', name: 's' } };
  await write(BINDING, { policyName: 'p' });
  await write(BINDING, named, 'get secrets a/s');
  expect((await refused(write(BINDING, named, 'get secrets b/s'))).message).toContain('"get" permission');
  await refused(write(BINDING, named, '', named));
  await refused(write(BINDING, { ...named, policyName: 'later' }, 'get secrets a/s'));
  const selected = { policyName: 'p', paramRef: { namespace: 'a', selector: {} } };
  await write(BINDING, selected, 'list secrets a/');
  await refused(write(BINDING, selected, 'get secrets a/'));
});
