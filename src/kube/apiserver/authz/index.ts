/** Public entry of authorization. */
export type { Authorizer, Decision } from './authorizer.js';
export { bootstrapRbac } from './bootstrap.js';
export { KUBELET_CLIENT } from './bootstrap-bindings.js';
export { claimStatusGuard } from './claim-status.js';
export { RbacEscalation } from './escalation.js';
export { forbiddenFor, mustBeAllowed } from './forbidden.js';
export { impliedCreateGuard } from './implied-create.js';
export { NodeAuthorizer } from './node.js';
export { policyParamsGuard } from './policy-params.js';
export { PRIVILEGED_GROUP, RbacAuthorizer } from './rbac.js';
export { WatchedRbac } from './rbac-source.js';
export { authorizationReviews } from './reviews.js';
export { SIGNER_PLUGINS, signerGuard } from './signers.js';
