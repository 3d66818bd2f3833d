import type { Certificate } from './parse.js';
import { idOf } from './parse.js';

const ANY = idOf('2.5.29.32.0');

/**
 * Whether a chain has a policy in common where an authority requires that (RFC 5280 section 6.1). Any policy will do, so of
 * the RFC's tree only the policies that the next certificate may have are kept.
 * @param chain leaf first; the root's own rules do not count
 */
export function hasValidPolicies(chain: readonly Certificate[]): boolean {
  let expected = new Set([ANY]);
  let explicit = Number.POSITIVE_INFINITY;
  let mapping = Number.POSITIVE_INFINITY;
  let any = Number.POSITIVE_INFINITY;
  for (let i = chain.length - 2; i >= 0; i--) {
    const certificate = chain[i]!;
    const { policies, policyMappings } = certificate;
    const isSelfIssued = i > 0 && certificate.issuer.equals(certificate.subject);
    const valid = new Set(policies.filter((policy) => policy !== ANY && (expected.has(policy) || expected.has(ANY))));
    if (policies.includes(ANY) && (any > 0 || isSelfIssued)) for (const policy of expected) valid.add(policy);
    if (i === 0) return valid.size > 0 || (explicit > 1 && certificate.requireExplicitPolicy > 0);
    if (policyMappings.flat().includes(ANY)) return false;
    expected = new Set(valid);
    for (const [from] of policyMappings) expected.delete(from!);
    for (const [from, to] of policyMappings) if (mapping > 0 && (valid.has(from!) || valid.has(ANY))) expected.add(to!);
    const step = isSelfIssued ? 0 : 1;
    explicit = Math.min(explicit - step, certificate.requireExplicitPolicy);
    mapping = Math.min(mapping - step, certificate.inhibitPolicyMapping);
    any = Math.min(any - step, certificate.inhibitAnyPolicy);
  }
  return true;
}
