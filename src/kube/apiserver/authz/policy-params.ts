/**
 * Requires the right to read the parameters of an admission policy from the authors of the policy and of its
 * bindings: the server reads them on their behalf, and messages can print them. Error texts are those of
 * kube-apiserver, which checks every write of a binding, but only changes of a policy's reference. A changed expression
 * can print them just as well.
 */

import type { ValidatingAdmissionPolicy, ValidatingAdmissionPolicyBinding } from '../../api/api-types.js';
import { forbiddenField, invalidObject } from '../../api/field-error.js';
import { equalJson } from '../../api/json-value.js';
import { parseApiVersion } from '../../api/object.js';
import type { Attributes } from '../../api/request.js';
import { permission } from '../../api/request.js';
import type { Kinds, ObjectReader } from '../kinds/kind.js';
import type { AdmissionPlugin, AdmissionRequest } from '../rest/admission.js';
import type { Authorizer } from './authorizer.js';

const GROUP = 'admissionregistration.k8s.io';

type ParamKind = ValidatingAdmissionPolicy['spec']['paramKind'];

export function policyParamsGuard(authorizer: Authorizer, kinds: Kinds, objects: ObjectReader): AdmissionPlugin {
  return {
    name: 'PolicyParams',
    async validate(request) {
      const { kind, object, oldObject } = request;
      if (kind.group !== GROUP || object === null) return;
      if (kind.kind.endsWith('AdmissionPolicy') && !equalJson(object.spec, oldObject?.spec))
        await checkPolicy(request, object as ValidatingAdmissionPolicy);
      if (kind.kind.endsWith('AdmissionPolicyBinding'))
        await checkBinding(request, object as ValidatingAdmissionPolicyBinding);
    },
  };

  async function checkPolicy(request: AdmissionRequest, { spec: { paramKind } }: ValidatingAdmissionPolicy) {
    if (paramKind === undefined || (await may(request, 'get', resourceOf(paramKind)))) return;
    const which = `kind=${paramKind.kind}, apiVersion=${paramKind.apiVersion}`;
    refuse(
      request,
      'spec.paramKind',
      `must have "get" permission on all objects of the referenced paramKind (${which})`,
    );
  }

  async function checkBinding(request: AdmissionRequest, { spec }: ValidatingAdmissionPolicyBinding) {
    if (spec.paramRef === undefined) return;
    const { name = '', namespace = '' } = spec.paramRef;
    const policy = await objects.get(
      GROUP,
      request.kind.plural.replace('policybindings', 'policies'),
      '',
      spec.policyName ?? '',
    );
    const verb = name === '' ? 'list' : 'get';
    if (await may(request, verb, { ...resourceOf(policy?.spec.paramKind), namespace, name })) return;
    refuse(request, 'spec.paramRef', `does not have "${verb}" permission on the object referenced by paramRef`);
  }

  /** A kind that is not known yet may become any resource. */
  function resourceOf(paramKind: ParamKind): Partial<Attributes> {
    if (paramKind === undefined) return { group: '*', resource: '*' };
    const { group, version } = parseApiVersion(paramKind.apiVersion ?? '');
    return { group, resource: kinds.findKind(group, version, paramKind.kind ?? '')?.plural ?? '*' };
  }

  async function may({ user }: AdmissionRequest, verb: string, what: Partial<Attributes>): Promise<boolean> {
    return (await authorizer.authorize(permission(user, verb, what))).allowed;
  }
}

function refuse({ kind, object, user }: AdmissionRequest, field: string, why: string): never {
  const error = forbiddenField(field, `user ${user.username} ${why}`);
  throw invalidObject(GROUP, kind.kind, object?.metadata.name ?? '', [error]);
}
