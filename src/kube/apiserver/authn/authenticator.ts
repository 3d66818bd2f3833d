import type { UserInfo } from '../../api/request.js';

/**
 * Returns null if the request has no credentials of this kind, so that the next authenticator is tried. Rejects with an
 * ApiError (401) if it has, but they are not valid. Header names are in lower case.
 */
export type Authenticator = (request: Credentials) => Promise<UserInfo | null>;

/** Configured authority that signed a certificate; `none` if it is unknown. */
export type CertificateAuthority = 'client' | 'front-proxy' | 'none';

export interface PeerCertificate {
  readonly commonName: string;
  readonly organizations: readonly string[];
  /** Values of Kubernetes' attribute for a user's UID in the subject. */
  readonly uids?: readonly string[];
  /** When the first certificate of its chain expires, in ms since the epoch. A connection can last longer. */
  readonly notAfter?: number;
  /** SHA-256 of the certificate in hex. Reported to users as their credential id. */
  readonly fingerprint?: string;
  /** Default `client`. */
  readonly authority?: CertificateAuthority;
}

export interface Credentials {
  readonly headers: Readonly<Record<string, string | string[] | undefined>>;
  /** Certificate of the TLS peer, or null. */
  readonly certificate: PeerCertificate | null;
}
