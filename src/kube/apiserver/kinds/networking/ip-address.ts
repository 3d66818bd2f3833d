/** IPAddress and ServiceCIDR: the records of cluster addresses and their ranges, as the API shows them. */

import type { IPAddress, ServiceCIDR } from '../../../api/api-types.js';
import { checkDnsSubdomain, checkPathSegment } from '../../../api/names.js';
import { AGE, NAME, text } from '../columns.js';
import { defineKind } from '../define.js';
import type { Field } from '../field.js';
import { IMMUTABLE } from '../field.js';
import { checkCanonicalCidr, checkCanonicalIp, isCidr, isSix } from '../ip.js';

export const ipAddressKind = defineKind<IPAddress>({
  group: 'networking.k8s.io',
  kind: 'IPAddress',
  shortNames: ['ip'],
  // Names have colons if the address is an IPv6 one.
  nameRule: 'path-segment',
  namespaced: false,
  validate(object) {
    object.at('metadata').at('name').optional(checkCanonicalIp);
    const parent = object.at('spec').at('parentRef');
    if (!parent.value) return parent.required();
    parent.at('group').optional(checkDnsSubdomain);
    parent.at('resource').mandatory(checkPathSegment);
    parent.at('name').mandatory(checkPathSegment);
    parent.at('namespace').optional(checkPathSegment);
  },
  validateUpdate: (object, old) => object.at('spec').at('parentRef').unchanged(old.spec.parentRef),
  columns: [
    NAME,
    text('ParentRef', 'Whose it is.', ({ spec }) => {
      const { group, resource = '', namespace, name } = spec.parentRef ?? {};
      return [group ? `${resource}.${group}` : resource, namespace, name].filter(Boolean).join('/');
    }),
  ],
});

function validateRanges(cidrs: Field<string[] | undefined>): void {
  const { value: ranges = [] } = cidrs;
  cidrs.notEmpty('at least one CIDR required');
  if (ranges.length > 2) return cidrs.invalid('may only hold up to 2 values');
  for (const cidr of cidrs.items()) cidr.matches(checkCanonicalCidr);
  if (ranges.every(isCidr) && new Set(ranges.map(isSix)).size < ranges.length) {
    cidrs.invalid('may specify no more than one IP for each IP family');
  }
}

/** The range in use is a setting of the server. */
export const serviceCidrKind = defineKind<ServiceCIDR>({
  group: 'networking.k8s.io',
  kind: 'ServiceCIDR',
  namespaced: false,
  validateCreate: (object) => validateRanges(object.at('spec').at('cidrs')),
  validateUpdate(object, { spec: { cidrs: before = [] } }) {
    const cidrs = object.at('spec').at('cidrs');
    const ranges = cidrs.items();
    // A range of the other family may be added.
    if (before.length === 1 && ranges.length === 2) validateRanges(cidrs);
    else if (before.length !== ranges.length) return cidrs.invalid(IMMUTABLE);
    for (const [i, range] of before.entries()) ranges[i]!.unchanged(range);
  },
  columns: [NAME, text('CIDRs', 'The ranges.', ({ spec }) => (spec.cidrs ?? []).join(',')), AGE],
});
