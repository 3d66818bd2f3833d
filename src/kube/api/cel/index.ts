/** Expressions of the Common Expression Language, in the dialect of Kubernetes 1.37. */
export { countMax, declaredType, escapedName } from './declared.js';
export { compileForWrite, compileVariables, type PolicyVariables, WRITE_VARIABLES } from './for-writes.js';
export { AuthorizerValue } from './functions/authorizer.js';
export { fromJson } from './json-values.js';
export { JSON_PATCH, OBJECT, PATCH_NAMES, toJson } from './patches.js';
export * from './program.js';
export { CostExceeded, Pause } from './run.js';
export * from './types.js';
export { type CelMap, Failure, Optional, type Value } from './values.js';
