/** Helpers for plug-ins that handle pods. */
import type { Container } from '../../api/api-types.js';
import type { KubeObject } from '../../api/object.js';
import type { AdmissionRequest } from '../rest/admission.js';

const MIRROR = 'kubernetes.io/config.mirror';

/** Whether the request is about a pod itself, not one of its subresources. */
export function isPod({ kind, subresource }: AdmissionRequest): boolean {
  return kind.group === '' && kind.plural === 'pods' && subresource === '';
}

/** Whether the pod mirrors one that a kubelet runs from a file. It runs already, so plug-ins leave it as it is. */
export function isMirror(pod: KubeObject): boolean {
  return pod.metadata.annotations?.[MIRROR] !== undefined;
}

export function containersOf(pod: KubeObject): Container[] {
  return pod.spec?.containers ?? [];
}

export function initContainersOf(pod: KubeObject): Container[] {
  return pod.spec?.initContainers ?? [];
}
