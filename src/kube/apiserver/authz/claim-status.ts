/**
 * The status of a ResourceClaim has two kinds of writers. A scheduler allocates and reserves the claim, and needs
 * `resourceclaims/binding` in all namespaces. A driver reports on its own devices, and needs `resourceclaims/driver`
 * for its name. Source: Kubernetes dynamic resource allocation, granular status authorization.
 */
import type { ResourceV1ResourceClaim as Claim } from '../../api/api-types.js';
import type { FieldError } from '../../api/field-error.js';
import { forbiddenField, invalidObject } from '../../api/field-error.js';
import { equalJson } from '../../api/json-value.js';
import type { Attributes, UserInfo } from '../../api/request.js';
import { permission } from '../../api/request.js';
import { serviceAccountOf } from '../authn/service-account.js';
import type { AdmissionPlugin } from '../rest/admission.js';
import type { Authorizer } from './authorizer.js';

const CLAIMS = { group: 'resource.k8s.io', resource: 'resourceclaims' };
const NODE_OF_TOKEN = 'authentication.kubernetes.io/node-name';

type Status = Claim['status'];

export function claimStatusGuard(authorizer: Authorizer): AdmissionPlugin {
  return {
    name: 'ResourceClaimStatus',
    async validate({ kind, subresource, namespace, name, user, verb = 'update', object, oldObject }) {
      if (kind.group !== CLAIMS.group || kind.plural !== CLAIMS.resource || subresource !== 'status') return;
      const [now, before] = [(object as Claim).status, (oldObject as Claim).status];
      const errors: FieldError[] = [];
      const need = async (field: string, verbs: readonly string[], what: Partial<Attributes>) => {
        for (const one of verbs) {
          if ((await authorizer.authorize(permission(user, one, { ...CLAIMS, ...what }))).allowed) return;
        }
        const where = what.name === undefined ? 'in all namespaces' : `for the name ${what.name}`;
        const needed = `${verbs.join(' or ')} on resourceclaims/${what.subresource} ${where}`;
        errors.push(forbiddenField(field, `user ${JSON.stringify(user.username)} needs the permission ${needed}`));
      };
      if (!equalJson([now.allocation, now.reservedFor ?? []], [before.allocation, before.reservedFor ?? []])) {
        await need('status.allocation', [verb], { subresource: 'binding' });
      }
      const verbs = [...(runsOnItsNode(user, now) ? [`associated-node:${verb}`] : []), `arbitrary-node:${verb}`];
      for (const driver of changedDrivers(now, before)) {
        await need('status.devices', verbs, { subresource: 'driver', namespace, name: driver });
      }
      if (errors.length > 0) throw invalidObject(kind.group, kind.kind, name, errors);
    },
  };
}

/** A claim that loses its allocation loses the reports of all drivers, which takes none of their permissions. */
function changedDrivers({ allocation, devices: now = [] }: Status, { devices: before = [] }: Status): Set<string> {
  if (allocation === undefined) return new Set();
  const only = (these: typeof now, others: typeof now) =>
    these.filter((device) => !others.some((other) => equalJson(device, other)));
  return new Set([...only(now, before), ...only(before, now)].map(({ driver }) => driver));
}

/** Whether the user is an account whose token is bound to the only node for which the claim is allocated. */
function runsOnItsNode({ username, extra }: UserInfo, { allocation }: Status): boolean {
  const values = extra[NODE_OF_TOKEN];
  if (serviceAccountOf(username) === null || values?.length !== 1) return false;
  const onlyThere = [{ matchFields: [{ key: 'metadata.name', operator: 'In', values }] }];
  return equalJson(allocation?.nodeSelector?.nodeSelectorTerms, onlyThere);
}
