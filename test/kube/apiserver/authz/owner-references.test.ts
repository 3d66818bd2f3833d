import { expect, test } from 'vitest';
import type { Authorizer } from '../../../../src/kube/apiserver/authz/index.js';
import { ownerGuard } from '../../../../src/kube/apiserver/authz/owner-references.js';
import { builtinKinds } from '../../../../src/kube/apiserver/kinds/index.js';
import { admissionRequest, refused } from '../../support/fake-cluster.js';

const OWNER = { apiVersion: 'apps/v1', kind: 'Deployment', name: 'web', uid: 'u' };
const BLOCKING = { ...OWNER, blockOwnerDeletion: true };

/** @param may the user's only right: `update deployments/finalizers` */
function write(owner: typeof OWNER, may = '', before?: (typeof OWNER)[]): Promise<void> {
  const authorizer = {
    authorize: async ({ verb, resource, subresource }) => ({
      allowed: may === `${verb} ${resource}/${subresource}`,
      reason: '',
    }),
  } as Authorizer;
  const owned = (ownerReferences: (typeof OWNER)[]) => ({
    apiVersion: 'v1',
    kind: 'ConfigMap',
    metadata: { name: 'a', ownerReferences },
  });
  const request = admissionRequest({
    kind: 'ConfigMap',
    object: owned([owner]),
    oldObject: before ? owned(before) : null,
  });
  return ownerGuard(authorizer, builtinKinds()).validate!(request);
}

test('changing the owners of an object takes the right to delete it', async () => {
  await write(OWNER);
  await write(OWNER, '', [OWNER]);
  await write(OWNER, 'delete configmaps/', []);
  expect((await refused(write(OWNER, '', []))).message).toContain("a resource you can't delete");
});

test('blocking the deletion of an owner takes the right to set its finalizers', async () => {
  await write(BLOCKING, 'update deployments/finalizers');
  expect((await refused(write(BLOCKING))).message).toContain("you can't set finalizers on");
  expect((await refused(write({ ...BLOCKING, kind: 'Unknown' }))).message).toContain('cannot find RESTMapping');
});
