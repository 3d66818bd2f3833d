/**
 * Keys and certificates of a control plane, in a folder: created once, and replaced when they no longer fit. File names
 * are kubeadm's.
 */
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { isIP } from 'node:net';
import { dirname, join } from 'node:path';
import type { CertificateSpec, KeyAndCertificate } from '../../base/pki/certificate.js';
import { makeCertificate } from '../../base/pki/certificate.js';
import { newTokenKey } from '../apiserver/authn/index.js';
import { KUBELET_CLIENT } from '../apiserver/authz/index.js';

export interface Pki {
  /** Signs certificates of servers and clients. */
  readonly ca: KeyAndCertificate;
  readonly server: KeyAndCertificate;
  /** Client certificate of group system:masters. */
  readonly admin: KeyAndCertificate;
  /** Client certificate for kubelets. It may use their API, and nothing else. */
  readonly kubeletClient: KeyAndCertificate;
  /** Signs proxies whose X-Remote headers are trusted. */
  readonly frontProxyCa: KeyAndCertificate;
  readonly frontProxyClient: KeyAndCertificate;
  /** PEM of the private key that signs service-account tokens. */
  readonly tokenKey: string;
}

const DAY_MS = 24 * 3_600_000;
const DAYS = { ca: 3650, leaf: 365 };
/** Certificates that expire sooner are renewed at a start. */
const RENEW_DAYS = 30;
/** Tolerates clients whose clocks are behind. */
const BACKDATE_MS = 3_600_000;

export interface PkiOptions {
  readonly dir: string;
  /** Names and addresses by which clients reach the server. */
  readonly hosts: readonly string[];
  /** ms since the epoch. */
  readonly now: number;
}

/** @throws errors of the file system */
export function openPki(options: PkiOptions): Pki {
  const { dir } = options;
  if (existsSync(dir)) return loadOrCreatePki(options);
  mkdirSync(dirname(dir), { recursive: true, mode: 0o700 });
  // Several processes may start at once: the first complete folder is used by all.
  const own = mkdtempSync(`${dir}.`);
  const made = loadOrCreatePki({ ...options, dir: own });
  try {
    renameSync(own, dir);
    return made;
  } catch (err) {
    rmSync(own, { recursive: true });
    if (!existsSync(dir)) throw err;
    return loadOrCreatePki(options);
  }
}

/** Reads the folder, and creates what it lacks. */
function loadOrCreatePki(options: PkiOptions): Pki {
  const { now, hosts } = options;
  const ca = loadOrCreateCertificate(options, 'ca', { commonName: 'keel-ca', isCa: true, ...validity(now, 'ca') });
  const frontProxy = { commonName: 'keel-front-proxy-ca', isCa: true, ...validity(now, 'ca') };
  const frontProxyCa = loadOrCreateCertificate(options, 'front-proxy-ca', frontProxy);
  const leaf = { issuer: ca, ...validity(now, 'leaf') };
  const client = { ...leaf, usages: ['client'] } as const;
  return {
    ca,
    frontProxyCa,
    server: loadOrCreateCertificate(options, 'apiserver', {
      ...leaf,
      commonName: 'kube-apiserver',
      hosts,
      usages: ['server'],
    }),
    admin: loadOrCreateCertificate(options, 'admin', {
      ...client,
      commonName: 'kubernetes-admin',
      organization: 'system:masters',
    }),
    kubeletClient: loadOrCreateCertificate(options, 'apiserver-kubelet-client', {
      ...client,
      commonName: KUBELET_CLIENT,
    }),
    frontProxyClient: loadOrCreateCertificate(options, 'front-proxy-client', {
      ...client,
      issuer: frontProxyCa,
      commonName: 'front-proxy-client',
    }),
    tokenKey: loadOrCreateTokenKey(options.dir),
  };
}

/** Validity of a certificate that is issued now. */
export function validity(now: number, of: keyof typeof DAYS): { notBefore: number; notAfter: number } {
  return { notBefore: now - BACKDATE_MS, notAfter: now + DAYS[of] * DAY_MS };
}

/** Reads a certificate from the folder, or creates one if there is none that still fits. */
export function loadOrCreateCertificate(
  { dir, now }: PkiOptions,
  name: string,
  spec: CertificateSpec,
): KeyAndCertificate {
  const certFile = join(dir, `${name}.crt`);
  const keyFile = join(dir, `${name}.key`);
  if (existsSync(certFile) && existsSync(keyFile)) {
    const found = { cert: readFileSync(certFile, 'utf8'), key: readFileSync(keyFile, 'utf8') };
    if (isReusable(found, spec, now)) return found;
  }
  const made = makeCertificate(spec);
  writeSecret(keyFile, made.key);
  writeSecret(certFile, made.cert);
  return made;
}

/**
 * Whether the certificate lasts long enough, is signed by the current authority and covers all hosts. Authorities are
 * never replaced.
 */
function isReusable({ cert, key }: KeyAndCertificate, { issuer, hosts = [] }: CertificateSpec, now: number): boolean {
  if (issuer === undefined) return true;
  const parsed = new X509Certificate(cert);
  if (Date.parse(parsed.validTo) - now < RENEW_DAYS * DAY_MS) return false;
  // Two processes that renewed it at once may have mixed key and certificate.
  if (!parsed.checkPrivateKey(createPrivateKey(key))) return false;
  if (!parsed.verify(new X509Certificate(issuer.cert).publicKey)) return false;
  const names = (host: string) => (isIP(host) === 0 ? parsed.checkHost(host) : parsed.checkIP(host));
  return hosts.every((host) => names(host) !== undefined);
}

function loadOrCreateTokenKey(dir: string): string {
  const file = join(dir, 'sa.key');
  if (existsSync(file)) return readFileSync(file, 'utf8');
  const key = newTokenKey();
  writeSecret(file, key);
  return key;
}

/** Writes the file atomically, readable by its owner alone. */
export function writeSecret(file: string, text: string): void {
  const beside = `${file}.${process.pid}.new`;
  writeFileSync(beside, text, { mode: 0o600 });
  renameSync(beside, file);
}
