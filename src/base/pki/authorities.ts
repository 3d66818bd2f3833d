import { readdirSync, readFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { rootCertificates } from 'node:tls';
import { utf8Of } from '../util/files/text-file.js';
import { Trust } from './x509/trust.js';

/** Paths of trusted authorities on common systems, as in Go (crypto/x509/root_linux.go). */
const FILES = [
  '/etc/ssl/certs/ca-certificates.crt',
  '/etc/pki/tls/certs/ca-bundle.crt',
  '/etc/ssl/ca-bundle.pem',
  '/etc/pki/tls/cacert.pem',
  '/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem',
  '/etc/ssl/cert.pem',
];
const FOLDERS = ['/etc/ssl/certs', '/etc/pki/tls/certs'];

/** @param ca PEM. Default: the system's authorities */
export function trustIn(ca: Buffer | undefined): Trust {
  if (ca !== undefined) return new Trust(String(ca));
  return new Trust(systemAuthorities().join('\n'));
}

/**
 * Reads the trusted authorities of this machine, and those of NODE_EXTRA_CA_CERTS. SSL_CERT_FILE (or gRPC's own
 * GRPC_DEFAULT_SSL_ROOTS_FILE_PATH) and SSL_CERT_DIR replace the usual paths. Takes some 30 ms.
 * @returns PEM certificates; Node's own list if the system has none
 */
export function systemAuthorities(env: NodeJS.ProcessEnv = process.env): string[] {
  const { SSL_CERT_DIR, NODE_EXTRA_CA_CERTS } = env;
  const named = env.GRPC_DEFAULT_SSL_ROOTS_FILE_PATH || env.SSL_CERT_FILE;
  // A set, as files and folders often hold the same certificates.
  const all = new Set<string>();
  for (const path of named ? [named] : FILES) if (all.size === 0) addFile(all, path);
  if (SSL_CERT_DIR) for (const path of SSL_CERT_DIR.split(delimiter)) addFolder(all, path);
  else if (all.size === 0) for (const path of FOLDERS) addFolder(all, path);
  if (all.size === 0) for (const certificate of rootCertificates) all.add(certificate);
  if (NODE_EXTRA_CA_CERTS) addFile(all, NODE_EXTRA_CA_CERTS);
  return [...all];
}

function addFolder(all: Set<string>, folder: string): void {
  try {
    for (const name of readdirSync(folder)) addFile(all, join(folder, name));
  } catch {
    // missing on this system
  }
}

const CERTIFICATE = /^-----BEGIN (?:TRUSTED )?CERTIFICATE-----[^-]*-----END (?:TRUSTED )?CERTIFICATE-----$/gm;

function addFile(all: Set<string>, path: string): void {
  try {
    const text = String(Buffer.from(utf8Of(readFileSync(path)))).replaceAll('\r', '');
    for (const certificate of text.match(CERTIFICATE) ?? []) all.add(certificate);
  } catch {
    // missing, or a folder
  }
}
