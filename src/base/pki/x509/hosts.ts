/** Compares the names in a certificate with a host, and with the name constraints of its authorities. */
import { isIP } from 'node:net';
import { addressBytes, addressText, canonicalHost } from '../../util/net/addresses.js';
import type { Element } from '../der.js';
import type { Certificate } from './parse.js';
import { isDomain, NameKind } from './parse.js';

export function altNames(certificate: Certificate): { addresses: string[]; names: string[] } {
  return {
    addresses: certificate.names(NameKind.IP).map(addressText),
    names: certificate.names(NameKind.DNS).map(String),
  };
}

/**
 * Checks that a certificate is for a name or an address. A star stands for one whole label, the first; the common name
 * never counts.
 * @returns null, or Go's reason
 */
export function checkHost(certificate: Certificate, host: string): string | null {
  const { addresses, names } = altNames(certificate);
  const wanted = canonicalHost(host);
  if (isIP(wanted) !== 0) {
    if (addresses.includes(addressText(addressBytes(wanted)))) return null;
    if (addresses.length > 0) return `x509: certificate is valid for ${addresses.join(', ')}, not ${host}`;
    return `x509: cannot validate certificate for ${host} because it doesn't contain any IP SANs`;
  }
  if (names.some((name) => matches(name.toLowerCase(), wanted))) return null;
  if (names.length > 0) return `x509: certificate is valid for ${names.join(', ')}, not ${host}`;
  return certificate.altNames === null && matches(certificate.commonName.toLowerCase(), wanted)
    ? 'x509: certificate relies on legacy Common Name field, use SANs instead'
    : `x509: certificate is not valid for any names, but wanted to match ${host}`;
}

function matches(pattern: string, host: string): boolean {
  if (pattern === host) return host !== '' && host !== '.';
  const labels = host.replace(/\.$/, '').split('.');
  if (!labels.every((label) => /^\w[\w-]*$/.test(label))) return false;
  return pattern === labels.join('.') || (labels.length > 1 && pattern === ['*', ...labels.slice(1)].join('.'));
}

/** Comparisons for one certificate and one authority, so that neither can block the process. */
const COMPARISONS_MAX = 250_000;

/** @param chain leaf first. @returns null, or which name an authority above it may not certify */
export function checkConstraints(chain: readonly Certificate[]): string | null {
  for (const [i, { constraints }] of chain.entries()) {
    if (constraints === null) continue;
    const names = chain.slice(0, i).flatMap((below) => below.altNames ?? []);
    const { permitted, excluded } = constraints;
    if (names.length * (permitted.length + excluded.length) > COMPARISONS_MAX) return 'too many name constraints';
    for (const name of names) {
      if (!Object.values<number>(NameKind).includes(name.tag)) continue;
      const text = JSON.stringify(name.tag === NameKind.IP ? addressText(name.body) : String(name.body));
      const domain = domainOf(name);
      if (domain === null || !isDomain(domain)) return `${text} cannot be matched against constraints`;
      const allowed = permitted.filter(({ tag }) => tag === name.tag);
      if (allowed.length > 0 && !allowed.some(({ body }) => isWithin(name, domain, body, false))) {
        return `${text} is not permitted by any constraint`;
      }
      if (excluded.some(({ tag, body }) => tag === name.tag && isWithin(name, domain, body, true))) {
        return `${text} is excluded by a constraint`;
      }
    }
  }
  return null;
}

/** @returns the domain in a name, in lower case; '' for an address; null if it has none */
function domainOf({ tag, body }: Element): string | null {
  const text = String(body).toLowerCase();
  if (tag === NameKind.IP) return '';
  if (tag === NameKind.DNS) return text;
  if (tag === NameKind.EMAIL) return /^[^@\s]+@([^@]+)$/.exec(text)?.[1] ?? null;
  const host = /^[a-z][a-z\d+.-]*:\/\/(?:[^@/?#]*@)?([^@/?#:[%]+)(?::\d*)?(?:[/?#]|$)/.exec(text)?.[1];
  return host === undefined || isIP(host) !== 0 ? null : host;
}

function isWithin({ tag, body }: Element, domain: string, constraint: Buffer, excludes: boolean): boolean {
  if (tag === NameKind.IP) {
    const mask = constraint.subarray(constraint.length / 2);
    return mask.length === body.length && mask.every((bits, i) => ((body[i]! ^ constraint[i]!) & bits) === 0);
  }
  const text = String(constraint);
  const at = tag === NameKind.EMAIL ? text.indexOf('@') + 1 : 0;
  const base = text.slice(at).toLowerCase();
  if (at > 0) return base === domain && String(body).startsWith(text.slice(0, at));
  if (base === '' || domain === base || domain.endsWith(base.startsWith('.') ? base : `.${base}`)) return true;
  // A wildcard is excluded if it could stand for an excluded name.
  const parent = (name: string): string => name.replace(/^[^.]*/, '');
  return excludes && domain.startsWith('*') && parent(base) !== '' && parent(base) === parent(domain);
}
