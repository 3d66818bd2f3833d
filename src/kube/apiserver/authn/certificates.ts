/** Identifies users by the certificate of their TLS connection, or by the headers of a trusted proxy. */
import { createHash } from 'node:crypto';
import type { TLSSocket } from 'node:tls';
import type { Certificate } from '../../../base/pki/x509/parse.js';
import { idOf } from '../../../base/pki/x509/parse.js';
import { presentedBy, Trust } from '../../../base/pki/x509/trust.js';
import { unauthorized } from '../../api/api-error.js';
import type { Authenticator, CertificateAuthority, PeerCertificate } from './authenticator.js';
import { firstOf, prefixed, valuesOf } from './headers.js';

const CREDENTIAL_ID = 'authentication.kubernetes.io/credential-id';
const ORGANIZATION = idOf('2.5.4.10');
const USER_UID = idOf('1.3.6.1.4.1.57683.2');
const AS_CLIENT = { usage: 'client' } as const;
const UNTRUSTED: PeerCertificate = { commonName: '', organizations: [], authority: 'none' };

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
  /** Both sets of CAs. Only one `Trust` may read a socket: on Node 20 a failed attempt leaks the peer's intermediates. */
  readonly #any: Trust;
  readonly #each: readonly (readonly [CertificateAuthority, Trust])[];
  readonly #now: () => number;

  constructor({ client, frontProxy = '' }: AuthoritiesOptions, now: () => number = Date.now) {
    this.#now = now;
    this.#any = new Trust(`${client}\n${frontProxy}`);
    this.#each = [
      ['client', new Trust(client)],
      ['front-proxy', new Trust(frontProxy)],
    ];
  }

  /** Verifies signatures: call it once per connection. @returns null if the peer sent no certificate */
  identifyPeer(socket: TLSSocket): PeerCertificate | null {
    try {
      const presented = presentedBy(socket);
      if (presented.length === 0) return null;
      return this.identify(this.#any.verifyPeer(socket, AS_CLIENT, presented));
    } catch {
      // The client gets a 401 without the reason, as from kube-apiserver.
      return UNTRUSTED;
    }
  }

  /** @param presented leaf first */
  identify(presented: readonly Certificate[]): PeerCertificate {
    for (const [authority, trust] of this.#each) {
      try {
        const chain = trust.verify(presented, AS_CLIENT, this.#now());
        const leaf = chain[0]!;
        return {
          commonName: leaf.commonName,
          organizations: leaf.subjectValues(ORGANIZATION),
          uids: leaf.subjectValues(USER_UID),
          notAfter: Math.min(...chain.map(({ notAfter }) => notAfter)),
          fingerprint: createHash('sha256').update(leaf.raw).digest('hex'),
          authority,
        };
      } catch {
        // The next set of CAs may have signed it.
      }
    }
    return UNTRUSTED;
  }
}

/** Takes the user name from the common name, and the groups from the organizations. */
export function clientCertificate(now: () => number): Authenticator {
  return async ({ certificate }) => {
    if (certificate === null) return null;
    const { commonName: username, organizations, uids = [], fingerprint, authority = 'client' } = certificate;
    if (authority !== 'client' || hasExpired(certificate, now)) throw unauthorized();
    if (username === '' || uids.length > 1 || uids[0] === '') throw unauthorized();
    const extra = fingerprint === undefined ? {} : { [CREDENTIAL_ID]: [`X509SHA256=${fingerprint}`] };
    return { username, uid: uids[0] ?? '', groups: [...organizations], extra };
  };
}

function hasExpired({ notAfter }: PeerCertificate, now: () => number): boolean {
  return notAfter !== undefined && now() > notAfter;
}

/**
 * Trusts the X-Remote headers of a proxy whose certificate the front-proxy authority signed.
 * @param allowedNames common names of accepted proxies; empty: any
 */
export function frontProxy(allowedNames: readonly string[], now: () => number): Authenticator {
  return async ({ headers, certificate }) => {
    if (certificate?.authority !== 'front-proxy') return null;
    if (hasExpired(certificate, now)) throw unauthorized();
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
