/** Validates addresses to which traffic is sent. */
import type { LoadBalancerIngress } from '../../api/api-types.js';
import { checkDnsSubdomain } from '../../api/names.js';
import type { Field, TextCheck } from './field.js';
import { canonicalIp, checkIp, ipWarnings, isIp } from './ip.js';

const SPECIAL: readonly (readonly [RegExp, string])[] = [
  [/^127\.|^::1$/, 'may not be in the loopback range (127.0.0.0/8, ::1/128)'],
  [/^169\.254\.|^fe[89ab][0-9a-f]:/i, 'may not be in the link-local range (169.254.0.0/16, fe80::/10)'],
  [/^224\.0\.0\.|^ff.2:/, 'may not be in the link-local multicast range (224.0.0.0/24, ff02::/10)'],
];

/** @param loopback allows loopback addresses, which pods have whose processes run on this machine */
export function endpointIpCheck(loopback: boolean): TextCheck {
  const special = SPECIAL.slice(loopback ? 1 : 0);
  return (text) => {
    const ip = canonicalIp(text);
    if (ip === undefined || checkIp(text).length > 0) return checkIp(text);
    if (ip === '0.0.0.0' || ip === '::') return [`may not be unspecified (${ip})`];
    return special.filter(([range]) => range.test(ip)).map(([, why]) => why);
  };
}

function checkHostname(name: string): string[] {
  const address = isIp(name) ? ['must be a DNS name, not an IP address'] : [];
  return [...checkDnsSubdomain(name), ...address];
}

/** Validates the addresses of a Service's or an Ingress's load balancer. */
export function validateBalancerAddresses(
  ingress: Field<Pick<LoadBalancerIngress, 'ip' | 'hostname'>[] | undefined>,
): void {
  for (const entry of ingress.items()) {
    entry.at('ip').optional(checkIp);
    entry.at('hostname').optional(checkHostname);
  }
}

export function balancerWarnings({ status }: { status: { loadBalancer: { ingress?: { ip?: string }[] } } }): string[] {
  return (status.loadBalancer.ingress ?? []).flatMap(({ ip }, i) =>
    ipWarnings(`status.loadBalancer.ingress[${i}]`, ip),
  );
}
