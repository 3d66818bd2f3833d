/** Handlers of the four authorization.k8s.io reviews, which tell whether a request would be allowed. */

import { badRequest } from '../../api/api-error.js';
import type { ResourceAttributes, SubjectAccessReviewSpec } from '../../api/api-types.js';
import { invalidObject } from '../../api/field-error.js';
import type { KubeObject } from '../../api/object.js';
import type { Attributes, UserInfo } from '../../api/request.js';
import type { FieldTerm } from '../../api/selectors/field-selector.js';
import {
  localSubjectAccessReviewKind,
  selfSubjectAccessReviewKind,
  subjectAccessReviewKind,
} from '../kinds/authorization/access-review.js';
import type { Kind } from '../kinds/kind.js';
import type { VirtualHandler, VirtualHandlers, VirtualRequest } from '../rest/virtual.js';
import type { Authorizer } from './authorizer.js';

const GROUP = 'authorization.k8s.io';

export function authorizationReviews(authorizer: Authorizer): VirtualHandlers {
  const handler =
    (kind: Kind, userOf: (object: KubeObject, request: VirtualRequest) => UserInfo): VirtualHandler =>
    async (object, request) => {
      const { namespace } = request;
      const placed = namespace === '' ? object : { ...object, metadata: { ...object.metadata, namespace } };
      const errors = kind.validate!({ spec: {}, ...placed });
      if (errors.length > 0) throw invalidObject(GROUP, kind.kind, object.metadata?.name ?? '', errors);
      const { allowed, reason } = await authorizer.authorize(attributesOf(object.spec, userOf(object, request)));
      return { ...object, status: { allowed, ...(reason === '' ? {} : { reason }) } };
    };
  return new Map<string, VirtualHandler>([
    [`${GROUP}/subjectaccessreviews`, handler(subjectAccessReviewKind, subjectOf)],
    [`${GROUP}/localsubjectaccessreviews`, handler(localSubjectAccessReviewKind, subjectOf)],
    [`${GROUP}/selfsubjectaccessreviews`, handler(selfSubjectAccessReviewKind, (_, { user }) => user)],
    [
      `${GROUP}/selfsubjectrulesreviews`,
      async (object, { user }) => {
        const namespace: string = object.spec?.namespace ?? '';
        if (namespace === '') throw badRequest('no namespace on request');
        return { ...object, status: await authorizer.rulesFor(user, namespace) };
      },
    ],
  ]);
}

function subjectOf({ spec: { user, groups, uid, extra } }: KubeObject): UserInfo {
  return { username: user ?? '', groups: groups ?? [], uid: uid ?? '', extra: extra ?? {} };
}

function attributesOf(
  { resourceAttributes, nonResourceAttributes }: SubjectAccessReviewSpec,
  user: UserInfo,
): Attributes {
  const asked = resourceAttributes ?? {};
  return {
    user,
    verb: (resourceAttributes ? asked.verb : nonResourceAttributes?.verb) ?? '',
    isResource: Boolean(resourceAttributes),
    group: asked.group ?? '',
    version: asked.version ?? '',
    resource: asked.resource ?? '',
    subresource: asked.subresource ?? '',
    namespace: asked.namespace ?? '',
    name: asked.name ?? '',
    fields: fieldsOf(asked),
    path: nonResourceAttributes?.path ?? '',
  };
}

/** Leaves out requirements that a field selector cannot express: ignoring them never grants more. */
function fieldsOf({ fieldSelector }: ResourceAttributes): FieldTerm[] {
  const terms: FieldTerm[] = [];
  for (const { key: field, operator, values = [] } of fieldSelector?.requirements ?? []) {
    const [value] = values;
    if (value === undefined || values.length > 1 || !['In', 'NotIn'].includes(operator)) continue;
    terms.push({ field, value, negated: operator === 'NotIn' });
  }
  return terms;
}
