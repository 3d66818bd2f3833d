/** Taints new nodes, so that no pods are scheduled there before they are ready. */
import type { AdmissionPlugin } from '../rest/admission.js';

const NOT_READY = { key: 'node.kubernetes.io/not-ready', effect: 'NoSchedule' };

export const taintNodes = {
  name: 'TaintNodesByCondition',
  async admit({ kind, operation, subresource, object: node }) {
    if (kind.group !== '' || kind.plural !== 'nodes' || subresource !== '') return;
    if (operation !== 'CREATE' || node === null) return;
    node.spec ??= {};
    const taints: { key: string; effect: string }[] = node.spec.taints ?? [];
    if (taints.some(({ key, effect }) => key === NOT_READY.key && effect === NOT_READY.effect)) return;
    node.spec.taints = [...taints, { ...NOT_READY }];
  },
} satisfies AdmissionPlugin;
