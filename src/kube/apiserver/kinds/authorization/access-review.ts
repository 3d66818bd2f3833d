/** Reviews, which answer who a user is and what they may do. Nothing is stored: the answer is in the status. */
import type {
  LocalSubjectAccessReview,
  SelfSubjectAccessReview,
  SelfSubjectAccessReviewSpec,
  SelfSubjectReview,
  SelfSubjectRulesReview,
  SubjectAccessReview,
  SubjectAccessReviewSpec,
  TokenReview,
} from '../../../api/api-types.js';
import { CREATE_ONLY, defineKind } from '../define.js';
import type { Field } from '../field.js';

const AUTHENTICATION = { group: 'authentication.k8s.io', verbs: CREATE_ONLY, namespaced: false } as const;
const AUTHORIZATION = { group: 'authorization.k8s.io', verbs: CREATE_ONLY, namespaced: false } as const;

function validateAttributes(spec: Field<SelfSubjectAccessReviewSpec>): void {
  const { resourceAttributes: resource, nonResourceAttributes: path } = spec.value;
  if (resource && path) {
    spec.at('nonResourceAttributes').invalid('cannot be specified in combination with resourceAttributes');
  } else if (!resource && !path) {
    const why = 'exactly one of nonResourceAttributes or resourceAttributes must be specified';
    spec.at('resourceAttributes').invalid(why, null);
  }
}

function validateSubject(spec: Field<SubjectAccessReviewSpec>): void {
  validateAttributes(spec);
  const { user, groups = [] } = spec.value;
  if (!user && groups.length === 0) spec.at('user').invalid('at least one of user or group must be specified', '');
}

export const tokenReviewKind = defineKind<TokenReview>({
  ...AUTHENTICATION,
  kind: 'TokenReview',
  validate: (object) => object.at('spec').at('token').mandatory(),
});

export const selfSubjectReviewKind = defineKind<SelfSubjectReview>({ ...AUTHENTICATION, kind: 'SelfSubjectReview' });

export const subjectAccessReviewKind = defineKind<SubjectAccessReview>({
  ...AUTHORIZATION,
  kind: 'SubjectAccessReview',
  validate: (object) => validateSubject(object.at('spec')),
});

export const localSubjectAccessReviewKind = defineKind<LocalSubjectAccessReview>({
  ...AUTHORIZATION,
  kind: 'LocalSubjectAccessReview',
  namespaced: true,
  validate(object) {
    const spec = object.at('spec');
    validateSubject(spec);
    const { resourceAttributes: resource } = spec.value;
    const { namespace = '' } = resource ?? {};
    if (resource && namespace !== (object.value.metadata.namespace ?? '')) {
      spec.at('resourceAttributes').at('namespace').invalid('must match metadata.namespace', namespace);
    }
    const path = spec.at('nonResourceAttributes');
    if (path.value) path.invalid('disallowed on this kind of request');
  },
});

export const selfSubjectAccessReviewKind = defineKind<SelfSubjectAccessReview>({
  ...AUTHORIZATION,
  kind: 'SelfSubjectAccessReview',
  validate: (object) => validateAttributes(object.at('spec')),
});

export const selfSubjectRulesReviewKind = defineKind<SelfSubjectRulesReview>({
  ...AUTHORIZATION,
  kind: 'SelfSubjectRulesReview',
});
