import type { SecureVersion } from 'node:tls';

/** Settings shared by all listeners: --cipher-suites, --tls-min-version, --tls-max-version. */
export interface TlsVersions {
  /** Cipher list in OpenSSL's format; '' for Node's default. */
  readonly ciphers: string;
  readonly minVersion: SecureVersion;
  readonly maxVersion: SecureVersion;
}

/** TLS settings for clients or for peers. '' and empty lists mean not set. */
export interface TlsSettings extends TlsVersions {
  /** PEM; intermediate certificates may follow the first. */
  readonly certFile: string;
  readonly keyFile: string;
  /** Certificate for dialing peers. Default: `certFile`. */
  readonly clientCertFile: string;
  readonly clientKeyFile: string;
  /** Authorities, PEM. With it, a client must have a certificate signed by one of them. */
  readonly trustedCaFile: string;
  /** The common name of a client's certificate is its user. Needs `trustedCaFile`. */
  readonly clientCertAuth: boolean;
  /** Certificate revocation list, DER or PEM. */
  readonly crlFile: string;
  /** Accepted common names of the remote certificate. Excludes `allowedHostnames`. */
  readonly allowedCns: readonly string[];
  /** Host names or addresses, of which the remote certificate must cover one. */
  readonly allowedHostnames: readonly string[];
  /** Do not compare the names in a dialing peer's certificate with its address. */
  readonly skipClientSanVerification: boolean;
  /** Name that the certificates of dialed peers must cover, in place of their hosts. */
  readonly serverName: string;
  /** The certificate was generated, so those of other members cannot be verified. */
  readonly selfSigned: boolean;
}

export const tlsDefaults: TlsSettings = {
  certFile: '',
  keyFile: '',
  clientCertFile: '',
  clientKeyFile: '',
  trustedCaFile: '',
  clientCertAuth: false,
  crlFile: '',
  allowedCns: [],
  allowedHostnames: [],
  skipClientSanVerification: false,
  serverName: '',
  selfSigned: false,
  ciphers: '',
  minVersion: 'TLSv1.2',
  maxVersion: 'TLSv1.3',
};

/** Invalid TLS configuration. Texts are etcd's. */
export class TlsError extends Error {
  override readonly name = 'TlsError';
  readonly code = 'ERR_TLS_CONFIG';
}

/** @throws TlsError */
export function checkSettings({ certFile, keyFile, allowedCns, allowedHostnames }: TlsSettings): void {
  if ((certFile === '') !== (keyFile === '')) {
    throw new TlsError(`KeyFile and CertFile must both be present[key: ${keyFile}, cert: ${certFile}]`);
  }
  if (allowedCns.length > 0 && allowedHostnames.length > 0) {
    const list = (names: readonly string[]): string => `[${names.map((name) => JSON.stringify(name)).join(' ')}]`;
    throw new TlsError(
      `AllowedCNs and AllowedHostnames are mutually exclusive (cns=${list(allowedCns)}, hostnames=${list(allowedHostnames)})`,
    );
  }
}
