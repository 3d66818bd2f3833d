/**
 * An apply, and for some kinds a PUT, creates the object if it is missing. Such a request was authorised only as a
 * `patch` or an `update`, so it is authorised again as a `create`. Unlike a POST, it names the object.
 */
import { permission } from '../../api/request.js';
import type { AdmissionPlugin } from '../rest/admission.js';
import type { Authorizer } from './authorizer.js';
import { mustBeAllowed } from './forbidden.js';

export function impliedCreateGuard(authorizer: Authorizer): AdmissionPlugin {
  return {
    name: 'ImpliedCreate',
    async validate({ operation, verb = 'create', kind: { group, version, plural }, namespace, name, user }) {
      if (operation !== 'CREATE' || verb === 'create') return;
      await mustBeAllowed(
        authorizer,
        permission(user, 'create', { group, version, resource: plural, namespace, name }),
      );
    },
  };
}
