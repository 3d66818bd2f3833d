/**
 * Owner references decide what the garbage collector deletes, and when. So changing them takes the right to delete the
 * object, and blocking an owner's deletion takes the right to set its finalizers. Off by default, as in Kubernetes.
 */
import { forbidden } from '../../api/api-error.js';
import { equalJson } from '../../api/json-value.js';
import { parseApiVersion } from '../../api/object.js';
import type { Attributes } from '../../api/request.js';
import { permission } from '../../api/request.js';
import type { Kinds } from '../kinds/kind.js';
import type { AdmissionPlugin } from '../rest/admission.js';
import type { Authorizer } from './authorizer.js';

export const OWNER_GUARD = 'OwnerReferencesPermissionEnforcement';

export function ownerGuard(authorizer: Authorizer, kinds: Kinds): AdmissionPlugin {
  return {
    name: OWNER_GUARD,
    async validate({ kind, subresource, namespace, name, user, object, oldObject }) {
      const owners = object?.metadata?.ownerReferences ?? [];
      const before = oldObject?.metadata.ownerReferences ?? [];
      if (object === null || equalJson(owners, before)) return;
      const may = async (verb: string, what: Partial<Attributes>) =>
        (await authorizer.authorize(permission(user, verb, what))).allowed;
      const mayFinalize = (what: Partial<Attributes>) => may('update', { ...what, subresource: 'finalizers' });
      const itself = { group: kind.group, resource: kind.plural, subresource, namespace, name };
      if (oldObject !== null && !(await may('delete', itself))) {
        throw forbidden(kind, name, "cannot set an ownerRef on a resource you can't delete");
      }
      const blocking = new Set(before.filter((owner) => owner.blockOwnerDeletion).map((owner) => owner.uid));
      const added = owners.filter((owner) => owner.blockOwnerDeletion && !blocking.has(owner.uid));
      if (added.length === 0 || (await mayFinalize({ group: '*', resource: '*', name: '*' }))) return;
      for (const owner of added) {
        const { group, version } = parseApiVersion(owner.apiVersion);
        const of = kinds.findKind(group, version, owner.kind);
        if (of === undefined) {
          const why = `cannot find RESTMapping for APIVersion ${owner.apiVersion} Kind ${owner.kind}`;
          throw forbidden(kind, name, `cannot set blockOwnerDeletion in this case because ${why}`);
        }
        if (
          await mayFinalize({ group, resource: of.plural, name: owner.name, namespace: of.namespaced ? namespace : '' })
        )
          continue;
        throw forbidden(
          kind,
          name,
          "cannot set blockOwnerDeletion if an ownerReference refers to a resource you can't set finalizers on",
        );
      }
    },
  };
}
