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
import { validateRequirement } from '../../../api/selectors/label-selector.js';
import { CREATE_ONLY, defineKind } from '../define.js';
import type { Field } from '../field.js';

const AUTHENTICATION = { group: 'authentication.k8s.io', verbs: CREATE_ONLY, namespaced: false } as const;
const AUTHORIZATION = { group: 'authorization.k8s.io', verbs: CREATE_ONLY, namespaced: false } as const;

const OF_SERVER = [
  'managedFields',
  'uid',
  'selfLink',
  'creationTimestamp',
  'deletionTimestamp',
  'deletionGracePeriodSeconds',
];

function validateSelectors(attributes: Field<SelfSubjectAccessReviewSpec['resourceAttributes']>): void {
  for (const name of ['fieldSelector', 'labelSelector'] as const) {
    const selector = attributes.at(name);
    const requirements = selector.at('requirements');
    if (!selector.value) continue;
    if (!selector.value.rawSelector)
      requirements.notEmpty(`when ${selector.path} is specified, requirements or rawSelector is required`);
    else if (requirements.value)
      selector.at('rawSelector').invalid('may not specified at the same time as requirements');
    for (const requirement of requirements.items()) {
      if (name === 'fieldSelector') requirement.at('key').mandatory();
      // Unknown operators may be newer ones, and fields have other names and values than labels.
      const free = name === 'labelSelector' ? /\.operator$/ : /\.(operator|key|values\[\d+\])$/;
      requirement.run((value, path) => validateRequirement(value, path).filter(({ field }) => !free.test(field)));
    }
  }
}

function validateReview(review: Field<Pick<SelfSubjectAccessReview, 'metadata' | 'spec'>>, ...allowed: string[]): void {
  const spec = review.at('spec');
  if (
    Object.entries(review.value.metadata).some(
      ([name, value]) => value && !OF_SERVER.includes(name) && !allowed.includes(name),
    )
  ) {
    review.at('metadata').invalid(['must be empty', ...allowed].join(' except for '));
  }
  validateSelectors(spec.at('resourceAttributes'));
  const { resourceAttributes: resource, nonResourceAttributes: path } = spec.value;
  if (!resource === !path)
    spec.invalid('exactly one of nonResourceAttributes or resourceAttributes must be specified', path ?? null);
}

function validateSubject(spec: Field<SubjectAccessReviewSpec>): void {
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
  validate: (object) => {
    validateReview(object);
    validateSubject(object.at('spec'));
  },
});

export const localSubjectAccessReviewKind = defineKind<LocalSubjectAccessReview>({
  ...AUTHORIZATION,
  kind: 'LocalSubjectAccessReview',
  namespaced: true,
  validate(object) {
    const spec = object.at('spec');
    validateReview(object, 'namespace');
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
  validate: (object) => validateReview(object),
});

export const selfSubjectRulesReviewKind = defineKind<SelfSubjectRulesReview>({
  ...AUTHORIZATION,
  kind: 'SelfSubjectRulesReview',
});
