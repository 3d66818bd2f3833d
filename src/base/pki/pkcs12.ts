/**
 * Packs a key and its certificate as PKCS #12 (RFC 7292), the only form in which browsers import them. It uses 3DES and SHA-1, because
 * many versions of Apple's keychain refuse AES and SHA-256. So treat the file like an unencrypted key.
 */
import { createCipheriv, createHash, createHmac, createPrivateKey, randomBytes, X509Certificate } from 'node:crypto';
import type { KeyAndCertificate } from './certificate.js';
import { der, explicit, integer, oid, sequence, Tag } from './der.js';

const OID = {
  data: oid('1.2.840.113549.1.7.1'),
  friendlyName: oid('1.2.840.113549.1.9.20'),
  localKeyId: oid('1.2.840.113549.1.9.21'),
  x509Certificate: oid('1.2.840.113549.1.9.22.1'),
  shroudedKeyBag: oid('1.2.840.113549.1.12.10.1.2'),
  certBag: oid('1.2.840.113549.1.12.10.1.3'),
  pbeWithSha1And3Des: oid('1.2.840.113549.1.12.1.3'),
  sha1: oid('1.3.14.3.2.26'),
};
const NULL = Buffer.from([0x05, 0x00]);
const VERSION = 3;
const ITERATIONS = 2048;
const ITERATIONS_DER = integer(Buffer.from([ITERATIONS >> 8, ITERATIONS & 0xff]));
const SALT_BYTES = 8;
const SHA1_BLOCK_BYTES = 64;

/** What is derived from the password, with its ID from RFC 7292 appendix B.3. */
interface Purpose {
  readonly id: number;
  readonly bytes: number;
}
const CIPHER_KEY: Purpose = { id: 1, bytes: 24 };
const CIPHER_IV: Purpose = { id: 2, bytes: 8 };
const MAC_KEY: Purpose = { id: 3, bytes: 20 };

/** @param name what a browser shows in its list of certificates */
export function pkcs12({ key, cert }: KeyAndCertificate, name: string, password: string): Buffer {
  const certificate = new X509Certificate(cert).raw;
  // This ID pairs the key with the certificate.
  const id = createHash('sha1').update(certificate).digest();
  const attributes = der(
    Tag.SET,
    sequence(OID.friendlyName, der(Tag.SET, der(Tag.BMP_STRING, utf16(name)))),
    sequence(OID.localKeyId, der(Tag.SET, octets(id))),
  );
  const bags = [
    sequence(OID.certBag, explicit(0, sequence(OID.x509Certificate, explicit(0, octets(certificate)))), attributes),
    sequence(OID.shroudedKeyBag, explicit(0, encryptedKey(key, password)), attributes),
  ];
  const content = sequence(...bags.map((bag) => data(sequence(bag))));
  const salt = randomBytes(SALT_BYTES);
  const mac = createHmac('sha1', derive(MAC_KEY, password, salt))
    .update(content)
    .digest();
  const macData = sequence(sequence(sequence(OID.sha1, NULL), octets(mac)), octets(salt), ITERATIONS_DER);
  return sequence(integer(Buffer.from([VERSION])), data(content), macData);
}

function encryptedKey(key: string, password: string): Buffer {
  const salt = randomBytes(SALT_BYTES);
  const cipher = createCipheriv('des-ede3-cbc', derive(CIPHER_KEY, password, salt), derive(CIPHER_IV, password, salt));
  const plain = createPrivateKey(key).export({ type: 'pkcs8', format: 'der' });
  const algorithm = sequence(OID.pbeWithSha1And3Des, sequence(octets(salt), ITERATIONS_DER));
  return sequence(algorithm, octets(Buffer.concat([cipher.update(plain), cipher.final()])));
}

function octets(bytes: Buffer): Buffer {
  return der(Tag.OCTET_STRING, bytes);
}

function utf16(text: string): Buffer {
  return Buffer.from(text, 'utf16le').swap16();
}

function data(bytes: Buffer): Buffer {
  return sequence(OID.data, explicit(0, octets(bytes)));
}

/** The key derivation of RFC 7292 appendix B.2. */
function derive(purpose: Purpose, password: string, salt: Buffer): Buffer {
  const input = Buffer.concat([inBlocks(salt), inBlocks(utf16(`${password}\0`))]);
  let derived = Buffer.alloc(0);
  while (derived.length < purpose.bytes) {
    let hash: Buffer = Buffer.concat([Buffer.alloc(SHA1_BLOCK_BYTES, purpose.id), input]);
    for (let i = 0; i < ITERATIONS; i++) hash = createHash('sha1').update(hash).digest();
    derived = Buffer.concat([derived, hash]);
    for (let at = 0; at < input.length; at += SHA1_BLOCK_BYTES) addWithCarry(input.subarray(at), inBlocks(hash));
  }
  return derived.subarray(0, purpose.bytes);
}

/** Repeats the bytes until they fill whole blocks. */
function inBlocks(bytes: Buffer): Buffer {
  return Buffer.alloc(SHA1_BLOCK_BYTES * Math.ceil(bytes.length / SHA1_BLOCK_BYTES), bytes);
}

/** Adds `addend` + 1 to the first block of `target`. Both are big-endian numbers, and an overflow is dropped. */
function addWithCarry(target: Buffer, addend: Buffer): void {
  let carry = 1;
  for (let i = SHA1_BLOCK_BYTES - 1; i >= 0; i--) {
    const sum = target[i]! + addend[i]! + carry;
    target[i] = sum & 0xff;
    carry = sum >> 8;
  }
}
