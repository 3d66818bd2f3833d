import type { SubjectRulesReviewStatus } from '../../api/api-types.js';
import type { Attributes, UserInfo } from '../../api/request.js';

export interface Decision {
  readonly allowed: boolean;
  /** `RBAC: allowed by ...`, or empty. */
  readonly reason: string;
}
export interface Authorizer {
  authorize(attributes: Attributes): Promise<Decision>;
  /** Lists the rules that apply to a user, for SelfSubjectRulesReview. */
  rulesFor(user: UserInfo, namespace: string): Promise<SubjectRulesReviewStatus>;
}
