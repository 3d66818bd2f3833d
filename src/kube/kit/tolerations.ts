/** Matches tolerations with taints (core/v1 Toleration). */
import type { Taint, Toleration } from '../api/api-types.js';
import type { KubeObject } from '../api/object.js';

export function tolerationsOf(pod: KubeObject): readonly Toleration[] {
  return pod.spec?.tolerations ?? [];
}

export function tolerates({ key = '', operator, value = '', effect = '' }: Toleration, taint: Taint): boolean {
  if (effect !== '' && effect !== taint.effect) return false;
  if (key !== '' && key !== taint.key) return false;
  if (operator === 'Exists') return true;
  // A toleration without a key needs the operator Exists.
  return key !== '' && value === (taint.value ?? '');
}

export function isTolerated(tolerations: readonly Toleration[], taint: Taint): boolean {
  return tolerations.some((one) => tolerates(one, taint));
}
