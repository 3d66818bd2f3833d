/** Lets pods stay for five minutes on a node that is not ready or unreachable, unless they specify a time. */
import type { Toleration } from '../../api/api-types.js';
import type { AdmissionPlugin } from '../rest/admission.js';
import { isPod } from './pod.js';

const TAINTS = ['node.kubernetes.io/not-ready', 'node.kubernetes.io/unreachable'];
const SECONDS = 300;

export const defaultTolerationSeconds = {
  name: 'DefaultTolerationSeconds',
  async admit(request) {
    const { object: pod, operation } = request;
    if (!isPod(request) || pod === null || (operation !== 'CREATE' && operation !== 'UPDATE')) return;
    const given: Toleration[] = pod.spec?.tolerations ?? [];
    const lacking = TAINTS.filter((taint) => !given.some((toleration) => isAbout(toleration, taint)));
    if (lacking.length === 0) return;
    const more = lacking.map((key) => ({ key, operator: 'Exists', effect: 'NoExecute', tolerationSeconds: SECONDS }));
    pod.spec.tolerations = [...given, ...more];
  },
} satisfies AdmissionPlugin;

function isAbout({ key, effect }: Toleration, taint: string): boolean {
  return (!key || key === taint) && (!effect || effect === 'NoExecute');
}
