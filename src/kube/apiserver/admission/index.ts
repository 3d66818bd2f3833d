/** Public entry of admission. */

import type { Kinds, ObjectReader } from '../kinds/kind.js';
import type { AdmissionPlugin } from '../rest/admission.js';
import type { Resources } from '../rest/resource.js';
import type { CachedReader } from './cached-reader.js';
import type { AdmissionChain } from './chain.js';
import { claimResize } from './claim-resize.js';
import { csrRequestor } from './csr-requestor.js';
import { defaultIngressClass, defaultStorageClass } from './default-class.js';
import { defaultTolerationSeconds } from './default-toleration-seconds.js';
import type { Authorizes } from './expressions.js';
import { limitRanger } from './limit-ranger.js';
import { MutatingPolicies } from './mutating-policies.js';
import { mutatingWebhooks } from './mutating-webhooks.js';
import { NamespaceLifecycle } from './namespace-lifecycle.js';
import { NodeRestriction } from './node-restriction.js';
import { podResize } from './pod-resize.js';
import { podSecurity } from './pod-security/index.js';
import { priority } from './priority.js';
import { readThrough } from './read-through.js';
import { ResourceQuotaPlugin } from './resource-quota.js';
import { runtimeClass } from './runtime-class.js';
import { ServiceAccountPlugin } from './service-account.js';
import { storageProtection } from './storage-protection.js';
import { taintNodes } from './taint-nodes.js';
import { topologyLabels } from './topology-labels.js';
import { ValidatingPolicies } from './validating-policies.js';
import { validatingWebhooks } from './validating-webhooks.js';
import type { ServiceResolver } from './webhook-client.js';
import { WebhookReviewer } from './webhook-review.js';

export { CachedReader } from './cached-reader.js';
export { AdmissionChain } from './chain.js';
export { noPrivileged } from './privileged.js';
export type { ServiceResolver } from './webhook-client.js';
export { WebhookClient } from './webhook-client.js';

export interface AdmissionOptions {
  readonly kinds: Kinds;
  readonly resources: Resources;
  readonly cached: CachedReader;
  readonly live: ObjectReader;
  /** Plug-ins that validate before the webhooks, such as the guard of roles and bindings. */
  readonly guards?: readonly AdmissionPlugin[];
  /** Answers questions of match conditions and policies. */
  readonly authorizer: Authorizes;
  readonly services?: ServiceResolver;
  /** Names of ADMISSION_PLUGINS or guards to leave out. */
  readonly disabled?: readonly string[];
  /** Writes the status of policies. Default true. */
  readonly notesPolicyTypes?: boolean;
  /** Returns the time in ms since the epoch. */
  readonly now?: () => number;
}

/** Plug-ins in the order in which they run. Guards run before the validating webhooks. */
export const ADMISSION_PLUGINS: readonly string[] = [
  'NamespaceLifecycle',
  'LimitRanger',
  'ServiceAccount',
  'TaintNodesByCondition',
  'Priority',
  'DefaultTolerationSeconds',
  'DefaultStorageClass',
  'StorageObjectInUseProtection',
  'DefaultIngressClass',
  'PersistentVolumeClaimResize',
  'RuntimeClass',
  'PodTopologyLabels',
  'MutatingAdmissionPolicy',
  'MutatingAdmissionWebhook',
  'NodeRestriction',
  'PodSecurity',
  'PodResizeValidator',
  'OwnerReferencesPermissionEnforcement',
  'ValidatingAdmissionPolicy',
  'ValidatingAdmissionWebhook',
  'ResourceQuota',
];

/**
 * Gives the chain its plug-ins.
 * @returns a function that closes the connections to webhooks
 */
export function plugAdmission(chain: AdmissionChain, options: AdmissionOptions): () => void {
  const { kinds, resources, live, authorizer, guards = [], services, disabled = [], now = Date.now } = options;
  const cached = readThrough(options.cached, live);
  const enabled = ({ name }: AdmissionPlugin) => !disabled.includes(name);
  const tools = { objects: cached, authorizer };
  const policies = new MutatingPolicies(tools, kinds);
  const mutating: AdmissionPlugin[] = [
    csrRequestor,
    new NamespaceLifecycle(cached, live, now),
    limitRanger(cached, live, now),
    new ServiceAccountPlugin({ cached, live }),
    taintNodes,
    priority(cached, live),
    defaultTolerationSeconds,
    defaultStorageClass(cached),
    storageProtection,
    defaultIngressClass(cached),
    claimResize(cached),
    runtimeClass(cached),
    topologyLabels(cached),
    policies,
  ].filter(enabled);
  const reviewer = new WebhookReviewer(services);
  const webhooks = mutatingWebhooks(reviewer, tools, kinds, mutating, (request) => policies.wasApplied(request));
  // Webhooks begin the second run that policies ask for. Without them this does.
  const again: AdmissionPlugin = {
    name: policies.name,
    async admit(request) {
      for (const plugin of policies.wasApplied(request) ? mutating : []) await plugin.admit?.(request);
    },
  };
  const last = [
    enabled(webhooks) ? webhooks : again,
    new NodeRestriction(cached, authorizer),
    podSecurity(cached),
    podResize(live),
    ...guards,
    new ValidatingPolicies(tools, kinds, options.notesPolicyTypes),
    validatingWebhooks(reviewer, tools, kinds),
    new ResourceQuotaPlugin({ kinds, resources, cached, live, now }),
  ].filter(enabled);
  chain.use([...mutating, ...last]);
  return () => reviewer.stop();
}
