/** Packs a key and its certificate as PKCS #12 (RFC 7292), the only form in which browsers import them. */
import { createHash, createHmac, createPrivateKey, randomBytes, X509Certificate } from 'node:crypto';
import type { KeyAndCertificate } from './certificate.js';
import { der, explicit, integer, oid, sequence, Tag } from './der.js';

const OID = {
  data: oid('1.2.840.113549.1.7.1'),
  friendlyName: oid('1.2.840.113549.1.9.20'),
  localKeyId: oid('1.2.840.113549.1.9.21'),
  x509Certificate: oid('1.2.840.113549.1.9.22.1'),
  shroudedKeyBag: oid('1.2.840.113549.1.12.10.1.2'),
  certBag: oid('1.2.840.113549.1.12.10.1.3'),
  sha256: oid('2.16.840.1.101.3.4.2.1'),
};
const NULL = Buffer.from([0x05, 0x00]);
const VERSION = 3;
const ITERATIONS = 2048;
const SHA256_BLOCK_BYTES = 64;
/** Tells the key derivation that its result is the key of a MAC. */
const PURPOSE_MAC = 3;

/** @param name what a browser shows in its list of certificates */
export function pkcs12({ key, cert }: KeyAndCertificate, name: string, password: string): Buffer {
  const certificate = new X509Certificate(cert).raw;
  const encrypted = { type: 'pkcs8', format: 'der', cipher: 'aes-256-cbc', passphrase: password } as const;
  // This ID pairs the key with the certificate.
  const id = createHash('sha1').update(certificate).digest();
  const attributes = der(
    Tag.SET,
    sequence(OID.friendlyName, der(Tag.SET, der(Tag.BMP_STRING, utf16(name)))),
    sequence(OID.localKeyId, der(Tag.SET, octets(id))),
  );
  const bags = [
    sequence(OID.certBag, explicit(0, sequence(OID.x509Certificate, explicit(0, octets(certificate)))), attributes),
    sequence(OID.shroudedKeyBag, explicit(0, createPrivateKey(key).export(encrypted)), attributes),
  ];
  const content = sequence(...bags.map((bag) => data(sequence(bag))));
  const salt = randomBytes(16);
  const mac = createHmac('sha256', macKey(password, salt)).update(content).digest();
  const iterations = integer(Buffer.from([ITERATIONS >> 8, ITERATIONS & 0xff]));
  const macData = sequence(sequence(sequence(OID.sha256, NULL), octets(mac)), octets(salt), iterations);
  return sequence(integer(Buffer.from([VERSION])), data(content), macData);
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

/** RFC 7292 appendix B.2, for a key as long as one hash. */
function macKey(password: string, salt: Buffer): Buffer {
  const inBlocks = (bytes: Buffer): Buffer =>
    Buffer.alloc(SHA256_BLOCK_BYTES * Math.ceil(bytes.length / SHA256_BLOCK_BYTES), bytes);
  const secret = utf16(`${password}\0`);
  let key: Buffer = Buffer.concat([Buffer.alloc(SHA256_BLOCK_BYTES, PURPOSE_MAC), inBlocks(salt), inBlocks(secret)]);
  for (let i = 0; i < ITERATIONS; i++) key = createHash('sha256').update(key).digest();
  return key;
}
