import type { CertificateSpec, KeyAndCertificate } from './certificate.js';
import { certify } from './certificate.js';
import { parseCertificateRequest } from './certificate-request.js';
import { der, sequence, Tag, utf8 } from './der.js';

/**
 * Signs a certificate request. The certificate has the request's subject and key, but none of its requested extensions:
 * further names come from `spec`.
 * @param request PEM
 * @returns PEM
 * @throws Error if the request is invalid or not signed with its own key
 */
export function signRequest(
  request: string,
  spec: Pick<CertificateSpec, 'usages' | 'hosts' | 'notBefore' | 'notAfter'> & { readonly issuer: KeyAndCertificate },
): string {
  const { subject, publicKey } = parseCertificateRequest(request);
  // Encodes the checked texts anew instead of copying the subject, so that no parser can read it differently.
  const names = subject.map(({ type, text }) => der(Tag.SET, sequence(type, utf8(text))));
  return certify(spec, sequence(...names), publicKey, spec.issuer.key);
}
