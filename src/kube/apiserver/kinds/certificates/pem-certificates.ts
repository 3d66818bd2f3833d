import { X509Certificate } from 'node:crypto';

/** Returns the certificates in a PEM text, at least one, or else what is wrong with the text. */
export function readCertificates(pem: string): X509Certificate[] | string {
  const certificates: X509Certificate[] = [];
  for (const [block, type] of pem.matchAll(/^-----BEGIN ([^-\n]+)-----[^-]+-----END \1-----/gm)) {
    if (type !== 'CERTIFICATE') return `only CERTIFICATE PEM blocks are allowed, found "${type}"`;
    try {
      certificates.push(new X509Certificate(block));
    } catch {
      return 'x509: malformed certificate';
    }
  }
  return certificates.length === 0 ? 'must contain at least one CERTIFICATE PEM block' : certificates;
}
