/** Reads the folder's certificates and keys. The operator may have replaced any of them, so no text makes these functions throw. */
import { createPrivateKey, createPublicKey, X509Certificate } from 'node:crypto';
import type { KeyAndCertificate } from '../../base/pki/certificate.js';

export function certificatesIn(text: string | null): X509Certificate[] {
  const blocks = text?.match(/-----BEGIN CERTIFICATE-----[^-]*-----END CERTIFICATE-----/g) ?? [];
  return blocks.flatMap((block) => {
    try {
      return [new X509Certificate(block)];
    } catch {
      return [];
    }
  });
}

/** Returns the CA among `cas` that has signed the first certificate in `cert`. */
export function issuerOf(cert: string | null, cas: string | null): X509Certificate | undefined {
  const [leaf] = certificatesIn(cert);
  return certificatesIn(cas).find(({ publicKey }) => leaf?.verify(publicKey));
}

export function isKey(key: string): boolean {
  try {
    createPrivateKey(key);
    return true;
  } catch {
    return false;
  }
}

export function isPair({ key, cert }: KeyAndCertificate): boolean {
  try {
    return createPublicKey(createPrivateKey(key)).equals(createPublicKey(cert));
  } catch {
    return false;
  }
}
