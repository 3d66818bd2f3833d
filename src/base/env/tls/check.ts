import type { Names } from '../../dns/name-lookup.js';
import { altNames, checkHost } from '../../pki/x509/hosts.js';
import type { Certificate } from '../../pki/x509/parse.js';
import { canonicalHost } from '../../util/net/addresses.js';
import type { Revocations } from './revocation.js';
import { plainSerial } from './revocation.js';
import type { TlsSettings } from './settings.js';

const NOT_ALLOWED = 'client certificate authentication failed';

/** Checks a verified certificate against the allowed names. @returns null, or why it is refused */
export function checkAllowed({ allowedCns, allowedHostnames }: TlsSettings, leaf: Certificate): string | null {
  if (allowedCns.length > 0) return allowedCns.includes(leaf.commonName) ? null : NOT_ALLOWED;
  if (allowedHostnames.length === 0) return null;
  return allowedHostnames.some((host) => checkHost(leaf, host) === null) ? null : NOT_ALLOWED;
}

/**
 * Checks a certificate and its issuers against revocation lists. The leaf is compared by its serial number alone, as in etcd. Each
 * CA counts its own numbers, so a root, an intermediate and a client often all have number 1. An intermediate is therefore revoked
 * only by the list of its own issuer, and a root never.
 * @param chain leaf first
 * @returns null, or why it is refused
 */
export function checkRevoked(lists: readonly Revocations[], chain: readonly Certificate[]): string | null {
  const serialOf = ({ serial }: Certificate): string => plainSerial(serial.toString('hex'));
  const covers = ({ issuer }: Revocations, certificate: Certificate): boolean =>
    certificate === chain[0] || (issuer.equals(certificate.issuer) && !issuer.equals(certificate.subject));
  const revoked = chain.find((one) => lists.some((list) => covers(list, one) && list.serials.has(serialOf(one))));
  const hex = revoked && serialOf(revoked).toLowerCase();
  return hex === undefined ? null : `transport: certificate serial ${hex.length % 2 === 0 ? hex : `0${hex}`} revoked`;
}

/**
 * Checks that a peer's certificate covers its remote address, if it names any addresses or hosts. As in etcd
 * (client/pkg/transport/listener_tls.go).
 * @returns null, or why it is refused
 */
export async function checkOrigin(leaf: Certificate, remote: string, resolver: Names): Promise<string | null> {
  const { addresses, names } = altNames(leaf);
  if (addresses.length > 0) {
    const why = checkHost(leaf, remote);
    if (why === null || names.length === 0) return why;
  }
  if (names.length === 0 || (await isHostOf(remote, names, resolver))) return null;
  return `tls: ${JSON.stringify(remote)} does not match any of DNSNames [${names.map((name) => JSON.stringify(name)).join(' ')}]`;
}

/** Looks up the address and all names at once: members often share a certificate, and one's name may get no response. */
function isHostOf(address: string, given: readonly string[], resolver: Names): Promise<boolean> {
  const names = given.map((name) => name.toLowerCase());
  const isNamed = (called: string): boolean =>
    names.some((name) => (name.startsWith('*.') ? called.endsWith(name.slice(1)) : called === name));
  const matches = [
    resolver.reverse(address).then((called) => called.some(isNamed)),
    ...names
      .filter((name) => !name.startsWith('*.'))
      .map((name) => resolver.lookup(name).then((found) => found.map(canonicalHost).includes(address))),
  ];
  return new Promise((resolve) => {
    void Promise.allSettled(matches.map((match) => match.then((is) => is && resolve(true)))).then(() => resolve(false));
  });
}
