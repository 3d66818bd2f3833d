import { constants } from 'node:crypto';
import type { SecureContext } from 'node:tls';
import { createSecureContext } from 'node:tls';
import { trustIn } from '../../base/pki/authorities.js';
import type { Trust } from '../../base/pki/x509/trust.js';
import { utf8Of } from '../../base/util/files/text-file.js';

/** The content of a PEM file, or a function that returns the current content. It is called for each new connection. */
export type PemSource = Buffer | string | (() => Buffer | string | Promise<Buffer | string>);

/** Certificates for TLS connections. They are the contents of PEM files, not paths. A client takes any PemSource. */
export interface TlsOptions<Pem extends PemSource = Buffer> {
  /**
   * PEM of the trusted CAs; an intermediate needs no root. Default: the system's, or those in SSL_CERT_FILE and
   * SSL_CERT_DIR.
   */
  readonly ca?: Pem | undefined;
  /** PEM of the client's certificate and key, both or none. */
  readonly cert?: Pem | undefined;
  readonly key?: Pem | undefined;
  /** The name that the server's certificate must have, which is also sent as SNI. Default: the endpoint's host. */
  readonly servername?: string | undefined;
  /** Do not verify the server's certificate. */
  readonly insecureSkipVerify?: boolean | undefined;
}

/** What one connection needs. */
export interface TlsSettings {
  readonly secureContext: SecureContext;
  /** Null verifies nothing. */
  readonly trust: Trust | null;
  readonly servername: string | undefined;
}

const PARTS = ['ca', 'cert', 'key'] as const;

/** @throws TypeError */
export function checkTls(options: TlsOptions<PemSource>): void {
  for (const name of PARTS) {
    const pem = options[name];
    if (pem !== undefined && typeof pem !== 'function') pemOf(name, pem);
  }
  if ((options.cert === undefined) !== (options.key === undefined)) {
    throw new TypeError('tls.cert and tls.key belong together');
  }
}

/** Returns the function that gives each connection its settings. It parses certificates again only if they have changed. */
export function tlsSettings(options: TlsOptions<PemSource>): () => Promise<TlsSettings> {
  let last: { readonly pems: string; readonly settings: TlsSettings } | null = null;
  return async () => {
    const [ca, cert, key] = await Promise.all(PARTS.map((name) => current(name, options[name])));
    const pems = [ca, cert, key].join('\0');
    if (last?.pems === pems) return last.settings;
    const secureContext = createSecureContext({
      // With `ca`, OpenSSL adds missing intermediates to our own certificate.
      ...(cert === undefined ? { ca: [] } : { cert, key, ca: ca ?? [] }),
      // As grpc-js' own contexts do.
      ciphers: process.env.GRPC_SSL_CIPHER_SUITES,
      secureOptions: constants.SSL_OP_NO_RENEGOTIATION,
    });
    const trust = options.insecureSkipVerify === true ? null : trustIn(ca);
    last = { pems, settings: { secureContext, trust, servername: options.servername } };
    return last.settings;
  };
}

async function current(name: string, pem: PemSource | undefined): Promise<Buffer | undefined> {
  if (typeof pem !== 'function') return pem === undefined ? undefined : pemOf(name, pem);
  try {
    return pemOf(name, await pem());
  } catch (cause) {
    throw new Error(`the function tls.${name} failed: ${(cause as Error)?.message ?? cause}`, { cause });
  }
}

function pemOf(name: string, given: unknown): Buffer {
  const bytes = typeof given === 'string' ? Buffer.from(given) : given;
  const pem = ArrayBuffer.isView(bytes) ? Buffer.from(utf8Of(bytes as Uint8Array)) : null;
  if (pem?.includes('-----BEGIN ')) return pem;
  throw new TypeError(`tls.${name} holds no PEM: pass the file's content, not its path`);
}
