/**
 * The certificates of a cluster. One CA signs for the client port, and another for the peer port, so no client can pose as a member.
 * A member's certificate for the client port is only a server's, so no member can pose as a user.
 */

import { createPrivateKey, X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import type { CertificateSpec, KeyAndCertificate } from '../../base/pki/certificate.js';
import { makeCertificate, parseCertificate } from '../../base/pki/certificate.js';
import { pkcs12 } from '../../base/pki/pkcs12.js';
import { isLoopback } from '../../base/util/net/addresses.js';
import type { Member } from './cluster.js';
import type { Folder } from './folder.js';
import { OPERATOR } from './folder.js';
import { InitError } from './init-error.js';
import { certificatesIn, isKey, isPair, issuerOf } from './pem.js';

const DAY_MS = 24 * 3_600_000;
const CA_LIFE_MS = 3650 * DAY_MS;
const LIFE_MS = 365 * DAY_MS;
/** A certificate is valid this long before it was made, for machines whose clocks are behind. */
const BACKDATED_MS = DAY_MS;

/** Browsers ask for one, and some refuse an empty one. The file's mode is its protection. */
export const BROWSER_PASSWORD = 'keel';

/** `ca` signs for the client port. */
export const CA_NAMES = ['ca', 'peer-ca'] as const;
export type CaName = (typeof CA_NAMES)[number];

export function makeCa(commonName: string): KeyAndCertificate {
  const now = Date.now();
  return makeCertificate({ commonName, isCa: true, notBefore: now - BACKDATED_MS, notAfter: now + CA_LIFE_MS });
}

/** Decides which keys and certificates a folder needs, and puts them among its changes. */
export class Certificates {
  readonly #folder: Folder;
  readonly #renews: boolean;
  readonly #now = Date.now();
  readonly #hasNewCas: boolean;

  constructor(folder: Folder, { renews, hasNewCas }: { readonly renews: boolean; readonly hasNewCas: boolean }) {
    this.#folder = folder;
    this.#renews = renews || hasNewCas;
    this.#hasNewCas = hasNewCas;
  }

  /** Only for a new folder. */
  makeCas(token: string): void {
    for (const name of CA_NAMES) {
      const { cert, key } = makeCa(`${token} ${name}`);
      this.#folder.putSecret(`${OPERATOR}/${name}.key`, key);
      this.#folder.put(`${OPERATOR}/${name}.crt`, cert);
    }
  }

  forOperator(token: string): void {
    this.#ensure(`${OPERATOR}/root`, 'ca', { commonName: 'root', usages: ['client'] });
    const path = `${OPERATOR}/browser.p12`;
    if (this.#folder.has(path) && !this.#renews) return;
    // A browser may show its certificate on behalf of any site, so this one names no user.
    const name = `${token} web UI`;
    const pair = this.#issue('ca', { organization: name, usages: ['client'] });
    this.#folder.putSecret(path, pkcs12(pair, name, BROWSER_PASSWORD));
  }

  forMember(dir: string, { name, host, formerHosts }: Member): void {
    // Until a member moves, the hosts in a certificate from the operator's own CA are the operator's choice.
    const fits = (cert: string): boolean => formerHosts === undefined || isValidFor(cert, host);
    const commonName = `member ${name}`;
    this.#ensure(`${dir}/server`, 'ca', { commonName, hosts: [host], usages: ['server'] }, fits);
    // A peer checks the address that a connection comes from, and one to 127.0.0.2 comes from 127.0.0.1.
    const hosts = isLoopback(host) ? [...new Set([host, '127.0.0.1'])] : [host];
    this.#ensure(`${dir}/peer`, 'peer-ca', { commonName, hosts, usages: ['server', 'client'] }, fits);
    this.#copyCa('ca', dir);
    this.#copyCa('peer-ca', dir);
  }

  /** `isNamed` says whether --user names the user in this run. */
  forUser(dir: string, name: string, { isNamed }: { readonly isNamed: boolean }): void {
    this.#ensure(`${dir}/client`, 'ca', { commonName: name, usages: ['client'] });
    // The JSON gateway refuses a certificate with a common name. Folders before 0.7.0 lack this one, and may lack the CA's key too.
    const issuer = {
      cert: this.#folder.read(`${OPERATOR}/ca.crt`) ?? '',
      key: this.#folder.read(`${OPERATOR}/ca.key`) ?? '',
    };
    if (isPair(issuer) && (isNamed || this.#renews))
      this.#ensure(`${dir}/http`, 'ca', { organization: name, usages: ['client'] });
    this.#copyCa('ca', dir);
  }

  /** Rewrites a user's key of Keel 0.5.0 as PKCS #8. It stays the same key. */
  convertKey(dir: string): void {
    const key = this.#folder.read(`${dir}/client.key`);
    if (key?.includes('BEGIN EC PRIVATE KEY')) this.#folder.putSecret(`${dir}/client.key`, asPkcs8(key));
  }

  /**
   * Keeps a key that exists. A renewal then replaces a single file, so the key and the certificate match at every moment, here and on
   * the member's machine. Only new CAs bring new keys, because a leaked key is a reason to replace the CAs.
   */
  #ensure(path: string, ca: CaName, spec: CertificateSpec, fits = (_cert: string) => true): void {
    const cert = this.#folder.read(`${path}.crt`);
    const needsKey =
      this.#hasNewCas && issuerOf(cert, String(certificatesIn(this.#caFile(`${ca}.crt`))[0])) === undefined;
    const key = needsKey ? null : this.#folder.read(`${path}.key`);
    if (key !== null && cert !== null && isPair({ key, cert }) && fits(cert) && !this.#renews) return;
    if (key !== null && !isKey(key)) {
      throw new InitError(`${this.#folder.pathOf(`${path}.key`)} is not a private key; delete it to get a new one`);
    }
    const issued = this.#issue(ca, key === null ? spec : { ...spec, key });
    if (key === null) this.#folder.putSecret(`${path}.key`, asPkcs8(issued.key));
    this.#folder.put(`${path}.crt`, issued.cert);
  }

  #issue(ca: CaName, spec: CertificateSpec): KeyAndCertificate {
    const issuer = { cert: this.#caFile(`${ca}.crt`), key: this.#caFile(`${ca}.key`) };
    const path = this.#folder.pathOf(`${OPERATOR}/${ca}`);
    if (!isPair(issuer)) throw new InitError(`${path}.key is not the unencrypted key of ${path}.crt`);
    const caEnd = parseCertificate(issuer.cert).notAfter;
    if (caEnd <= this.#now) throw new InitError(`${path}.crt has expired; replace the CAs with --replace-ca 1`);
    const notAfter = Math.min(this.#now + LIFE_MS, caEnd);
    return makeCertificate({ ...spec, issuer, notBefore: this.#now - BACKDATED_MS, notAfter });
  }

  #copyCa(ca: CaName, dir: string): void {
    if (!this.#folder.has(`${dir}/${ca}.crt`)) this.#folder.put(`${dir}/${ca}.crt`, this.#caFile(`${ca}.crt`));
  }

  #caFile(name: string): string {
    const path = `${OPERATOR}/${name}`;
    const text = this.#folder.read(path);
    if (text !== null) return text;
    throw new InitError(
      `${this.#folder.pathOf(path)} is missing. Put it back. If it is lost, replace the CAs with --replace-ca 1`,
    );
  }
}

/** Java reads private keys only in this form. */
function asPkcs8(key: string): string {
  return String(createPrivateKey(key).export({ type: 'pkcs8', format: 'pem' }));
}

function isValidFor(cert: string, host: string): boolean {
  const certificate = new X509Certificate(cert);
  return (isIP(host) === 0 ? certificate.checkHost(host) : certificate.checkIP(host)) !== undefined;
}
