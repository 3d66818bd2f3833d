import type { KeyObject } from 'node:crypto';
import {
  createHash,
  createPrivateKey,
  createPublicKey,
  generateKeyPairSync,
  randomBytes,
  sign,
  X509Certificate,
} from 'node:crypto';
import { isIP } from 'node:net';
import { addressBytes } from '../util/net/addresses.js';
import { bitString, der, explicit, integer, oid, pem, readAll, sequence, Tag, time, utf8 } from './der.js';
import { Certificate } from './x509/parse.js';

export interface CertificateSpec {
  readonly commonName?: string;
  readonly organization?: string;
  /** Names and IP addresses (subjectAltName). */
  readonly hosts?: readonly string[];
  /** Signing authority. Default: self-signed. */
  readonly issuer?: KeyAndCertificate;
  /** Make an authority, which may sign other certificates. */
  readonly isCa?: boolean;
  /** Default: server and client. */
  readonly usages?: readonly ('server' | 'client')[];
  /** Unix time in ms. Default: now, for a year. */
  readonly notBefore?: number;
  readonly notAfter?: number;
  /** Elliptic curve of the key. Default P-256. */
  readonly curve?: 'P-256' | 'P-384' | 'P-521';
  /** A private key in PEM, which is certified in place of a new one. */
  readonly key?: string;
}

/** Both are PEM; the key is SEC 1 (`EC PRIVATE KEY`), as Go writes it. */
export interface KeyAndCertificate {
  readonly cert: string;
  readonly key: string;
}

const YEAR_MS = 365 * 24 * 3_600_000;
const OID = {
  commonName: oid('2.5.4.3'),
  organization: oid('2.5.4.10'),
  subjectKeyId: oid('2.5.29.14'),
  keyUsage: oid('2.5.29.15'),
  subjectAltName: oid('2.5.29.17'),
  basicConstraints: oid('2.5.29.19'),
  authorityKeyId: oid('2.5.29.35'),
  extKeyUsage: oid('2.5.29.37'),
  server: oid('1.3.6.1.5.5.7.3.1'),
  client: oid('1.3.6.1.5.5.7.3.2'),
};
/** The algorithm and the hash with which each type of key signs. */
const SIGNATURES = new Map<string | undefined, { readonly algorithm: Buffer; readonly hash: string | null }>([
  ['ec', { algorithm: sequence(oid('1.2.840.10045.4.3.2')), hash: 'sha256' }],
  ['rsa', { algorithm: sequence(oid('1.2.840.113549.1.1.11'), Buffer.from([0x05, 0x00])), hash: 'sha256' }],
  ['ed25519', { algorithm: sequence(oid('1.3.101.112')), hash: null }],
]);
const TRUE = der(Tag.BOOLEAN, Buffer.from([0xff]));
const VERSION_3 = explicit(0, integer(Buffer.from([2])));

/** Generates a key and an X.509 certificate (RFC 5280) for it. */
export function makeCertificate(spec: CertificateSpec): KeyAndCertificate {
  const privateKey =
    spec.key === undefined
      ? generateKeyPairSync('ec', { namedCurve: spec.curve ?? 'P-256' }).privateKey
      : createPrivateKey(spec.key);
  const spki = createPublicKey(privateKey).export({ type: 'spki', format: 'der' });
  return {
    cert: certify(spec, name(spec), spki, spec.issuer?.key ?? privateKey),
    key: spec.key ?? (privateKey.export({ type: 'sec1', format: 'pem' }) as string),
  };
}

/** Signs a certificate. @param subject DER. @param spki DER. @param key of the issuer. @returns PEM */
export function certify(spec: CertificateSpec, subject: Buffer, spki: Buffer, key: KeyObject | string): string {
  const issuer = spec.issuer && parseCertificate(spec.issuer.cert);
  const signer = signerOf(key);
  const notBefore = spec.notBefore ?? Date.now();
  const tbs = sequence(
    VERSION_3,
    integer(Buffer.concat([Buffer.from([0x01]), randomBytes(15)])),
    signer.algorithm,
    issuer?.subject ?? subject,
    sequence(time(notBefore), time(spec.notAfter ?? notBefore + YEAR_MS)),
    subject,
    spki,
    explicit(3, sequence(...extensions(spec, spki, issuer))),
  );
  return pem('CERTIFICATE', signed(tbs, signer.key));
}

/** Signs the content of a certificate or revocation list. @returns content, algorithm and signature, DER */
export function signed(tbs: Buffer, key: KeyObject | string): Buffer {
  const { algorithm, hash } = signerOf(key);
  return sequence(tbs, algorithm, bitString(sign(hash, tbs, key)));
}

/** @throws Error for a type of key whose signatures Go does not accept */
function signerOf(given: KeyObject | string) {
  const key = typeof given === 'string' ? createPrivateKey(given) : given;
  const signature = SIGNATURES.get(key.asymmetricKeyType);
  if (signature !== undefined) return { key, ...signature };
  throw new Error(`a key of type ${key.asymmetricKeyType} cannot sign certificates; use ECDSA, RSA or Ed25519`);
}

/** @returns the first certificate in a PEM text */
export function parseCertificate(cert: string): Certificate {
  return new Certificate(new X509Certificate(cert).raw);
}

/** @returns the subject of a certificate, DER */
export function subjectOf(cert: string): Buffer {
  return parseCertificate(cert).subject;
}

function name({ commonName, organization }: CertificateSpec): Buffer {
  const parts: Buffer[] = [];
  if (organization !== undefined) parts.push(der(Tag.SET, sequence(OID.organization, utf8(organization))));
  if (commonName !== undefined) parts.push(der(Tag.SET, sequence(OID.commonName, utf8(commonName))));
  return sequence(...parts);
}

function extensions(spec: CertificateSpec, spki: Buffer, issuer: Certificate | undefined): Buffer[] {
  const list: Buffer[] = [];
  const add = (id: Buffer, value: Buffer, critical = false): void => {
    list.push(sequence(id, ...(critical ? [TRUE] : []), der(Tag.OCTET_STRING, value)));
  };
  // digitalSignature and keyEncipherment, or keyCertSign and cRLSign.
  add(OID.keyUsage, spec.isCa ? bitString(Buffer.from([0x06]), 1) : bitString(Buffer.from([0xa0]), 5), true);
  if (!spec.isCa) add(OID.extKeyUsage, sequence(...(spec.usages ?? ['server', 'client']).map((usage) => OID[usage])));
  add(OID.basicConstraints, spec.isCa ? sequence(TRUE) : sequence(), true);
  add(OID.subjectKeyId, der(Tag.OCTET_STRING, keyId(spki)));
  // Programs derive this identifier in different ways, and OpenSSL refuses an issuer whose own differs.
  if (issuer?.keyId) add(OID.authorityKeyId, sequence(der(0x80, readAll(issuer.keyId)[0]!.body)));
  const hosts = spec.hosts ?? [];
  if (hosts.length > 0) add(OID.subjectAltName, sequence(...hosts.map(generalName)));
  return list;
}

/** SHA-1 of the public key's bits (RFC 5280 section 4.2.1.2). */
function keyId(spki: Buffer): Buffer {
  const bits = readAll(readAll(spki)[0]!.body)[1]!.body.subarray(1);
  return createHash('sha1').update(bits).digest();
}

function generalName(host: string): Buffer {
  return isIP(host) === 0 ? der(0x82, Buffer.from(host, 'latin1')) : der(0x87, addressBytes(host));
}
