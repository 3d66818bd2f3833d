/**
 * Public entry of the kit for controllers and operators: `import { ... } from 'keel/kube'`. See docs/kubernetes/controllers.md.
 */
export type * from '../api/api-types.js';
export type { KubeObject, ObjectMeta } from '../api/object.js';
export { REAL_CLOCK, sleep } from '../util/clock.js';
export { KeyQueue } from '../util/work-queue.js';
export type * from './api.js';
export {
  ApiStatusError,
  isAlreadyExists,
  isConflict,
  isExpired,
  isNamespaceTerminating,
  isNotFound,
  orNull,
} from './api-status-error.js';
export { type ContextOptions, controllerContext } from './context.js';
export { claim, controllerOf, controllerRef, isControlledBy } from './controller-ref.js';
export { ApiEventRecorder } from './event-recorder.js';
export { Expectations } from './expectations.js';
export { type ApiClientOptions, HttpApiClient } from './http-client.js';
export { type InformerOptions, keyOf, ListWatchInformer, splitKey } from './informer.js';
export { SharedInformers } from './informers.js';
export { type ClusterAccess, fromKubeconfig, fromServiceAccount } from './kubeconfig.js';
export { LeaderElection, type LeaderElectionOptions, LOST, microTime } from './leader-election.js';
export type { ExecPlugin } from './login.js';
export { namedPort } from './named-port.js';
export * from './network-policy/index.js';
export { matchesMap, matchesNodeSelector, matchesTerm, type NodeSelectorTerm, wantsNode } from './node-selector.js';
export * from './resources.js';
export { type ControllerParts, lookUp, on, reads, runController, type Source, soonest } from './run-controller.js';
export { slowStart } from './slow-start.js';
export { isTolerated, tolerates, tolerationsOf } from './tolerations.js';
