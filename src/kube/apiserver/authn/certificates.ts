/** Identifies users by the certificate of their TLS connection, or by the headers of a trusted proxy. */
import { X509Certificate } from 'node:crypto';
import { unauthorized } from '../../api/api-error.js';
import type { Authenticator, CertificateAuthority, PeerCertificate } from './authenticator.js';
import { firstOf, prefixed, valuesOf } from './headers.js';

const CREDENTIAL_ID = 'authentication.kubernetes.io/credential-id';
const CLIENT_AUTH = '1.3.6.1.5.5.7.3.2';
/** Most certificates from a client's to the authority's. */
const CHAIN_MAX = 10;

export interface AuthoritiesOptions {
  /** PEM of one or more authorities that sign client certificates. */
  readonly client: string;
  /** PEM of one or more authorities that sign the certificates of proxies. */
  readonly frontProxy?: string;
}

/**
 * Reads a peer's certificate and finds the authority that signed it. The TLS server accepts unknown certificates
 * (`requestCert: true, rejectUnauthorized: false`), because their answer is a 401 with a body.
 */
export class CertificateAuthorities {
  readonly #authorities: readonly { readonly name: CertificateAuthority; readonly ca: X509Certificate }[];
  readonly #now: () => number;

  constructor(options: AuthoritiesOptions, now: () => number = Date.now) {
    this.#now = now;
    this.#authorities = [
      ...bundle(options.client).map((ca) => ({ name: 'client' as const, ca })),
      ...bundle(options.frontProxy ?? '').map((ca) => ({ name: 'front-proxy' as const, ca })),
    ];
  }

  /** Verifies signatures: call it once per connection. */
  identify(certificate: X509Certificate): PeerCertificate {
    const { subject } = certificate.toLegacyObject() as unknown as {
      subject?: Record<string, string | string[] | undefined>;
    };
    const all = (name: string) => [subject?.[name] ?? []].flat();
    return {
      // The last of several common names counts, as in Go.
      commonName: all('CN').at(-1) ?? '',
      organizations: all('O'),
      fingerprint: certificate.fingerprint256.replaceAll(':', '').toLowerCase(),
      authority: this.#authorityOf(certificate),
    };
  }

  #authorityOf(certificate: X509Certificate): CertificateAuthority {
    const isOf = (one: X509Certificate, issuer: X509Certificate) =>
      one.checkIssued(issuer) && one.verify(issuer.publicKey);
    let link = certificate;
    for (let depth = 0; depth < CHAIN_MAX && this.#mayIdentify(link); depth++) {
      const authority = this.#authorities.find(({ ca }) => isOf(link, ca));
      if (authority !== undefined) return authority.name;
      // Sent by the client along with its own.
      const next = link.issuerCertificate;
      if (next?.ca !== true || !isOf(link, next)) break;
      link = next;
    }
    return 'none';
  }

  #mayIdentify({ validFrom, validTo, keyUsage }: X509Certificate): boolean {
    const now = this.#now();
    const usages: readonly string[] | undefined = keyUsage;
    return now >= Date.parse(validFrom) && now <= Date.parse(validTo) && (usages?.includes(CLIENT_AUTH) ?? true);
  }
}

function bundle(pem: string): X509Certificate[] {
  const blocks = pem.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? [];
  return blocks.map((block) => new X509Certificate(block));
}

/** Takes the user name from the common name, and the groups from the organizations. */
export const clientCertificate: Authenticator = async ({ certificate }) => {
  if (certificate === null) return null;
  if ((certificate.authority ?? 'client') !== 'client') throw unauthorized();
  if (certificate.commonName === '') return null;
  const { commonName: username, organizations, fingerprint } = certificate;
  const extra = fingerprint === undefined ? {} : { [CREDENTIAL_ID]: [`X509SHA256=${fingerprint}`] };
  return { username, uid: '', groups: [...organizations], extra };
};

/**
 * Trusts the X-Remote headers of a proxy whose certificate the front-proxy authority signed.
 * @param allowedNames common names of accepted proxies; empty: any
 */
export function frontProxy(allowedNames: readonly string[]): Authenticator {
  return async ({ headers, certificate }) => {
    if (certificate?.authority !== 'front-proxy') return null;
    if (allowedNames.length > 0 && !allowedNames.includes(certificate.commonName)) throw unauthorized();
    const username = firstOf(headers, 'x-remote-user');
    if (username === '') return null;
    return {
      username,
      uid: firstOf(headers, 'x-remote-uid'),
      groups: [...valuesOf(headers, 'x-remote-group')],
      extra: prefixed(headers, 'x-remote-extra-'),
    };
  };
}
