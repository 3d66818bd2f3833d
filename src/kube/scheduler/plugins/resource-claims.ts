import { RESOURCE_CLAIM_TEMPLATES, RESOURCE_CLAIMS } from '../../kit/index.js';
import type { FilterPlugin } from '../plugin.js';

/** Requires the claims for devices, or their templates, to exist. It allocates no device, as the pod's node reports. */
export const resourceClaims: FilterPlugin = {
  name: 'DynamicResources',
  requeueOn: ['volume'],
  prepare({ pod, namespace }, { informers }) {
    for (const { resourceClaimName: claim, resourceClaimTemplateName: template } of pod.spec.resourceClaims ?? []) {
      const name = claim ?? template ?? '';
      if (informers.of(claim === undefined ? RESOURCE_CLAIM_TEMPLATES : RESOURCE_CLAIMS).get(namespace, name)) continue;
      return `could not find ResourceClaim${claim === undefined ? 'Template' : ''} "${namespace}/${name}"`;
    }
    return null;
  },
};
