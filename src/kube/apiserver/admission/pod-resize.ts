/** Refuses a resize that the pod's node could not carry out even without other pods. */

import { ApiError, forbidden } from '../../api/api-error.js';
import { podRequests } from '../../api/pod-resources.js';
import { quantityMillis, quantityValue } from '../../api/quantity.js';
import type { Amounts } from '../../api/resource-amounts.js';
import { amountsOf } from '../../api/resource-amounts.js';
import type { ObjectReader } from '../kinds/kind.js';
import type { AdmissionPlugin } from '../rest/admission.js';

export function podResize(objects: ObjectReader) {
  return {
    name: 'PodResizeValidator',
    async validate({ kind, name, subresource, object, oldObject }) {
      if (kind.group !== '' || kind.plural !== 'pods' || subresource !== 'resize' || !object?.spec.nodeName) return;
      if (object.metadata.generation === oldObject?.metadata.generation) return;
      const nodeName = JSON.stringify(object.spec.nodeName);
      const node = await objects.get('', 'nodes', '', object.spec.nodeName);
      if (node === null) throw forbidden(kind, name, `node ${nodeName} not found`);
      const refusal = (reason: string, why: string) => {
        const { message, details } = forbidden(kind, name, why);
        return new ApiError(403, 'Forbidden', message, { ...details, causes: [{ reason }] });
      };
      const os = node.metadata.labels?.['kubernetes.io/os'] ?? 'linux';
      if (os !== 'linux') {
        throw refusal(
          'UnsupportedPlatform',
          `pod resize is only supported on linux nodes, node ${nodeName} is "${os}"`,
        );
      }
      const [requests, allocatable] = [podRequests(object), amountsOf(node.status?.allocatable)];
      const lacking = ['cpu', 'memory'].flatMap((resource) => {
        const [wanted, there] = [amountOf(requests, resource), amountOf(allocatable, resource)];
        return wanted > there ? [`${resource}, requested: ${wanted}, allocatable: ${there}`] : [];
      });
      if (lacking.length === 0) return;
      throw refusal('NodeCapacity', `node didn't have enough allocatable resources: ${lacking.join('; ')}`);
    },
  } satisfies AdmissionPlugin;
}

/** CPUs count in thousandths, and memory in bytes. */
function amountOf(amounts: Amounts, resource: string): bigint {
  const amount = amounts.get(resource);
  if (amount === undefined) return 0n;
  return resource === 'cpu' ? quantityMillis(amount) : quantityValue(amount);
}
