/**
 * Connections to addresses named by users. Addresses of this machine and its link are refused, by the rule of Go's
 * IsGlobalUnicast, as in kube-apiserver.
 */
import { lookup } from 'node:dns';
import type { LookupFunction } from 'node:net';
import { BlockList, isIP, isIPv6 } from 'node:net';

/** Returns the reason why an address is refused, or undefined if it is allowed. */
export type AddressRule = (ip: string) => string | undefined;

const LOOPBACK = rangesOf('127.0.0.0/8', '0.0.0.0/8', '::/96');
const LINK = rangesOf('169.254.0.0/16', '224.0.0.0/4', '255.255.255.255/32', 'fe80::/10', 'ff00::/8');

export function rangesOf(...cidrs: readonly string[]): BlockList {
  const list = new BlockList();
  for (const cidr of cidrs) {
    const [address = '', bits] = cidr.split('/');
    list.addSubnet(address, Number(bits), isIPv6(address) ? 'ipv6' : 'ipv4');
  }
  return list;
}

/** An IPv4 address mapped into IPv6 counts as the IPv4 address. */
export function isWithin(ip: string, ranges: BlockList): boolean {
  const [address = ''] = ip.split('%');
  return ranges.check(address, isIPv6(address) ? 'ipv6' : 'ipv4');
}

export function isLoopbackAddress(ip: string): boolean {
  return isWithin(ip, LOOPBACK);
}

export const outsideOnly: AddressRule = (ip) => {
  if (isLoopbackAddress(ip)) return `${ip} is this machine itself: address not allowed`;
  return isWithin(ip, LINK) ? `${ip} is on this machine's own link: address not allowed` : undefined;
};

/** Like dns.lookup, but refuses addresses by a rule, so that a name cannot bypass it. */
export function lookupBy(rule: AddressRule): LookupFunction {
  return (hostname, options, done) => {
    lookup(hostname, { ...options, all: true }, (err, found) => {
      if (err !== null) return done(err, '');
      const allowed = found.filter(({ address }) => rule(address) === undefined);
      const [first] = allowed;
      if (first === undefined) done(new Error(`${hostname}: ${rule(found[0]?.address ?? '') ?? 'no address'}`), '');
      else if (options.all === true) done(null, allowed);
      else done(null, first.address, first.family);
    });
  };
}

/**
 * Connection options that enforce a rule: an address is checked now, a name when it is resolved.
 * @throws Error if the address is refused
 */
export function guarded(host: string, rule: AddressRule): { readonly host: string; readonly lookup: LookupFunction } {
  const why = isIP(host) === 0 ? undefined : rule(host);
  if (why !== undefined) throw new Error(why);
  return { host, lookup: lookupBy(rule) };
}
