import { existsSync } from 'node:fs';
import { isIPv6 } from 'node:net';
import { join } from 'node:path';
import { makeCertificate } from '../../pki/certificate.js';
import { makeFolderDurably, writeDurably } from '../../util/files/durable-file.js';
import type { Logger } from '../../util/interfaces/log.js';
import type { TlsSettings } from './settings.js';
import { TlsError } from './settings.js';

const YEAR_MS = 365 * 24 * 3_600_000;

export interface SelfSignedOptions {
  readonly dir: string;
  /** Hosts of the listen URLs. */
  readonly hosts: readonly string[];
  /** Validity, from --self-signed-cert-validity. */
  readonly years: number;
  readonly log: Logger;
}

/**
 * Makes a self-signed certificate for --auto-tls or --peer-auto-tls, as `cert.pem` and `key.pem` in `dir`. Uses existing
 * files as they are.
 * @throws TlsError
 */
export function selfSigned(given: TlsSettings, { dir, hosts, years, log }: SelfSignedOptions): TlsSettings {
  if (!Number.isInteger(years) || years <= 0) {
    throw new TlsError('selfSignedCertValidity is invalid,it should be greater than 0');
  }
  const certFile = join(dir, 'cert.pem');
  const keyFile = join(dir, 'key.pem');
  const settings = { ...given, certFile, keyFile, clientCertFile: certFile, clientKeyFile: keyFile, selfSigned: true };
  if (existsSync(certFile) && existsSync(keyFile)) return settings;
  const notAfter = Date.now() + years * YEAR_MS;
  log.warn('automatically generate certificates', {
    'certificate-validity-bound-not-after': new Date(notAfter).toISOString(),
  });
  const { cert, key } = makeCertificate({
    organization: 'etcd',
    hosts: [...new Set(hosts.map(bare))].filter((host) => host !== ''),
    curve: 'P-521',
    usages: ['server'],
    notAfter,
  });
  makeFolderDurably(dir);
  writeDurably(certFile, cert, { mode: 0o644 });
  log.info('created cert file', { path: certFile });
  writeDurably(keyFile, key);
  log.info('created key file', { path: keyFile });
  return settings;
}

function bare(host: string): string {
  const inner = host.replace(/^\[(.*)\]$/, '$1');
  return isIPv6(inner) ? inner : host;
}
