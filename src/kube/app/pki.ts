/**
 * Keys and certificates of a control plane, in a folder: created once, and replaced when they no longer fit. File names
 * are kubeadm's.
 */
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { CertificateSpec, KeyAndCertificate } from '../../base/pki/certificate.js';
import { makeCertificate, parseCertificate } from '../../base/pki/certificate.js';
import { checkHost } from '../../base/pki/x509/hosts.js';
import { Trust } from '../../base/pki/x509/trust.js';
import { makeFolderDurably, renameDurably, writeDurably } from '../../base/util/files/durable-file.js';
import { newTokenKey } from '../apiserver/authn/index.js';
import { KUBELET_CLIENT } from '../apiserver/authz/index.js';
import { KubeConfigError } from './options.js';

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

/** @throws KubeConfigError for a CA that cannot be used, and errors of the file system */
export function openPki(options: PkiOptions): Pki {
  const { dir } = options;
  if (existsSync(dir)) return loadOrCreatePki(options);
  makeFolderDurably(dirname(dir));
  // Several processes may start at once: the first complete folder is used by all.
  const own = mkdtempSync(`${dir}.`);
  const made = loadOrCreatePki({ ...options, dir: own });
  try {
    renameDurably(own, dir);
    return made;
  } catch (err) {
    // If it was the sync that failed, the folder has its name already.
    if (!existsSync(own)) throw err;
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
  if (spec.issuer === undefined && existsSync(certFile)) return loadAuthority(certFile, keyFile, now);
  if (existsSync(certFile) && existsSync(keyFile)) {
    const found = { cert: readFileSync(certFile, 'utf8'), key: readFileSync(keyFile, 'utf8') };
    if (isReusable(found, spec, now)) return found;
  }
  const made = makeCertificate(spec);
  // The certificate goes last: a CA that has one is never made again.
  writeDurably(keyFile, made.key);
  writeDurably(certFile, made.cert);
  return made;
}

/** Reads a CA, which is never replaced. @throws KubeConfigError if clients would refuse the certificates that it signs */
function loadAuthority(certFile: string, keyFile: string, now: number): KeyAndCertificate {
  try {
    // Other certificates are appended to this text.
    const issuer = { cert: readFilled(certFile).replace(/\n?$/, '\n'), key: readFilled(keyFile) };
    if (!isPair(issuer)) throw new Error('the key belongs to another certificate');
    // A CA from a machine whose clock is ahead will soon be valid.
    const from = Math.max(now, parseCertificate(issuer.cert).notBefore);
    const trial = makeCertificate({ commonName: 'trial', issuer, ...validity(from, 'leaf') });
    new Trust(issuer.cert).verify([parseCertificate(trial.cert)], { usage: 'client' }, from);
    return issuer;
  } catch (err) {
    const way = 'replace both files, or remove both to get a new CA';
    throw new KubeConfigError(`the CA in ${certFile} and ${keyFile} cannot sign: ${(err as Error).message}; ${way}`);
  }
}

function readFilled(file: string): string {
  const text = readFileSync(file, 'utf8');
  if (text.trim() === '') throw new Error(`${file} is empty`);
  return text;
}

function isPair({ cert, key }: KeyAndCertificate): boolean {
  return new X509Certificate(cert).checkPrivateKey(createPrivateKey(key));
}

/** Whether the certificate lasts long enough, is signed by the current CA and covers all hosts. */
function isReusable(found: KeyAndCertificate, { issuer, hosts = [], usages }: CertificateSpec, now: number): boolean {
  try {
    const leaf = parseCertificate(found.cert);
    const role = usages?.includes('server')
      ? { usage: 'server' as const, host: hosts[0]! }
      : { usage: 'client' as const };
    new Trust(issuer!.cert).verify([leaf], role, now);
    // Two processes that renewed it at once may have mixed key and certificate.
    if (leaf.notAfter - now < RENEW_DAYS * DAY_MS || !isPair(found)) return false;
    return hosts.every((host) => checkHost(leaf, host) === null);
  } catch {
    // Clients would refuse it too.
    return false;
  }
}

function loadOrCreateTokenKey(dir: string): string {
  const file = join(dir, 'sa.key');
  if (existsSync(file)) return readFileSync(file, 'utf8');
  const key = newTokenKey();
  writeDurably(file, key);
  return key;
}

/**
 * Returns the folder's key for tokens. It is checked only here, since a server that is given another key can do without it.
 * @throws KubeConfigError if it is empty or broken
 */
export function usableTokenKey({ tokenKey }: Pki, dir: string): string {
  try {
    createPrivateKey(tokenKey);
    return tokenKey;
  } catch (err) {
    const fault = tokenKey.trim() === '' ? 'is empty' : `holds no private key (${(err as Error).message})`;
    const way = 'restore it, or remove it to get a new key, which makes all tokens of service accounts invalid';
    throw new KubeConfigError(`${join(dir, 'sa.key')} ${fault}; ${way}`);
  }
}
