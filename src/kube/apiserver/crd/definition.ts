/** CustomResourceDefinitions and their conditions. */
import type { CustomResourceDefinition, CustomResourceDefinitionCondition } from '../../api/api-types.js';

export type Definition = CustomResourceDefinition;

/** Condition whose time is set when its status changes. */
export type NewCondition = Omit<CustomResourceDefinitionCondition, 'lastTransitionTime'>;

/** Annotation that definitions in the groups of Kubernetes itself need. */
export const APPROVAL = 'api-approved.kubernetes.io';
export const isProtected = (group: string): boolean => /(^|\.)(k8s|kubernetes)\.io$/.test(group);

/** Condition that tells what that annotation says, if the definition needs it. */
export function approvalConditions({ spec, metadata }: Definition): NewCondition[] {
  const text = metadata.annotations?.[APPROVAL];
  if (!isProtected(spec.group) || !text) return [];
  const type = 'KubernetesAPIApprovalPolicyConformant';
  return text.startsWith('unapproved')
    ? [{ type, status: 'False', reason: 'UnapprovedAnnotation', message: `not approved: ${JSON.stringify(text)}` }]
    : [{ type, status: 'True', reason: 'ApprovedAnnotation', message: `approved in ${text}` }];
}
