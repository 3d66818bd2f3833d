/** Copies the zone and the region of a pod's node to the pod, which can then read them through the downward API. */
import type { ObjectReader } from '../kinds/kind.js';
import type { AdmissionPlugin } from '../rest/admission.js';

const LABELS = ['topology.kubernetes.io/zone', 'topology.kubernetes.io/region'];

export function topologyLabels(objects: ObjectReader) {
  return {
    name: 'PodTopologyLabels',
    async admit({ kind, operation, subresource, object }) {
      if (kind.group !== '' || !['pods', 'bindings'].includes(kind.plural) || operation !== 'CREATE' || object === null)
        return;
      // The labels of a binding go to its pod.
      const name = object.kind === 'Binding' ? object.target?.name : subresource === '' && object.spec?.nodeName;
      const labels = name ? (await objects.get('', 'nodes', '', name))?.metadata.labels : undefined;
      for (const key of LABELS) {
        if (labels?.[key] !== undefined) object.metadata.labels = { ...object.metadata.labels, [key]: labels[key] };
      }
    },
  } satisfies AdmissionPlugin;
}
