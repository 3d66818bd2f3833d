/** IPAddress and ServiceCIDR: the records of cluster addresses and their ranges, as the API shows them. */
import type { IPAddress, ServiceCIDR } from '../../../api/api-types.js';
import { AGE, NAME, text } from '../columns.js';
import { defineKind } from '../define.js';
import { checkCidr, checkIp } from '../ip.js';

export const ipAddressKind = defineKind<IPAddress>({
  group: 'networking.k8s.io',
  kind: 'IPAddress',
  shortNames: ['ip'],
  // Names have colons if the address is an IPv6 one.
  nameRule: 'path-segment',
  namespaced: false,
  validate(object) {
    object.at('metadata').at('name').matches(checkIp);
    const parent = object.at('spec').at('parentRef');
    if (!parent.value) return parent.required();
    parent.at('resource').mandatory();
    parent.at('name').mandatory();
  },
  validateUpdate: (object, old) => object.at('spec').at('parentRef').unchanged(old.spec.parentRef),
  columns: [
    NAME,
    text('ParentRef', 'Whose it is.', ({ spec }) => {
      const { group, resource = '', namespace, name } = spec.parentRef ?? {};
      return [group ? `${resource}.${group}` : resource, namespace, name].filter(Boolean).join('/');
    }),
    AGE,
  ],
});

/** The range in use is a setting of the server. */
export const serviceCidrKind = defineKind<ServiceCIDR>({
  group: 'networking.k8s.io',
  kind: 'ServiceCIDR',
  namespaced: false,
  validate(object) {
    const cidrs = object.at('spec').at('cidrs');
    cidrs.notEmpty('at least one CIDR required');
    for (const cidr of cidrs.items()) cidr.matches(checkCidr);
  },
  validateUpdate: (object, old) => object.at('spec').at('cidrs').unchanged(old.spec.cidrs),
  columns: [NAME, text('CIDRs', 'The ranges.', ({ spec }) => (spec.cidrs ?? []).join(',')), AGE],
});
