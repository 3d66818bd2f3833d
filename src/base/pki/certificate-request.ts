/** Parses certificate requests, PKCS #10 (RFC 2986). Approval and signing both use this parser, so they see the same request. */
import { verify } from 'node:crypto';
import { isBase64 } from '../util/bytes/base64.js';
import { addressText } from '../util/net/addresses.js';
import type { Element } from './der.js';
import { der, oid, readAll, readElement, Tag } from './der.js';
import { NameKind, publicKeyOf } from './x509/parse.js';

export interface SubjectAttribute {
  /** OID, DER. */
  readonly type: Buffer;
  readonly text: string;
}

export interface CertificateRequest {
  /** Attributes in the order of the request. */
  readonly subject: readonly SubjectAttribute[];
  /** Organizations of the subject: the groups of a Kubernetes user. */
  readonly organizations: readonly string[];
  readonly commonNames: readonly string[];
  /** Requested names and IP addresses (subjectAltName). */
  readonly hosts: readonly string[];
  /** Whether subjectAltName has anything else, such as an email address or a malformed name. */
  readonly hasOtherNames: boolean;
  /** SubjectPublicKeyInfo, DER. The request is signed with its key. */
  readonly publicKey: Buffer;
}

const ORGANIZATION = oid('2.5.4.10');
const COMMON_NAME = oid('2.5.4.3');
const EXTENSION_REQUEST = oid('1.2.840.113549.1.9.14');
const ALT_NAMES = oid('2.5.29.17');
const BLOCK = /^-----BEGIN CERTIFICATE REQUEST-----[ \t\r]*\n([A-Za-z0-9+/=\s]*)^-----END CERTIFICATE REQUEST-----/m;

/** Hash functions by the OID of the signature; null if the key determines it (Ed25519). */
const HASHES = new Map(
  (
    [
      ['1.2.840.113549.1.1.11', 'sha256'],
      ['1.2.840.113549.1.1.12', 'sha384'],
      ['1.2.840.113549.1.1.13', 'sha512'],
      ['1.2.840.10045.4.3.2', 'sha256'],
      ['1.2.840.10045.4.3.3', 'sha384'],
      ['1.2.840.10045.4.3.4', 'sha512'],
      ['1.3.101.112', null],
    ] as const
  ).map(([id, hash]) => [oid(id).toString('hex'), hash]),
);

/** @throws Error if the request is invalid, ambiguous or not signed with its own key */
export function parseCertificateRequest(pem: string): CertificateRequest {
  const [, base64] = BLOCK.exec(pem) ?? [];
  // Several blocks are ambiguous: another parser might use another one.
  if (base64 === undefined || pem.indexOf('-----BEGIN') !== pem.lastIndexOf('-----BEGIN')) {
    throw new Error('PEM block type must be CERTIFICATE REQUEST');
  }
  const text = base64.replace(/\s/g, '');
  if (!isBase64(text)) throw new Error('illegal base64 data in the CERTIFICATE REQUEST');
  const bytes = Buffer.from(text, 'base64');
  const whole = readElement(bytes, 0);
  if (whole.end !== bytes.length) throw new Error('asn1: syntax error: trailing data');
  const [info, algorithm, signature] = exactly(whole, Tag.SEQUENCE, 3);
  const [, subject, publicKey, requested] = exactly(info!, Tag.SEQUENCE, 3, 4);
  const spki = encoded(publicKey!);
  verifySignature(encoded(info!), algorithm!, signature!, spki);
  const attributes = exactly(subject!, Tag.SEQUENCE).flatMap((set) => exactly(set, Tag.SET).map(attributeOf));
  const textsOf = (id: Buffer): string[] => attributes.filter(({ type }) => type.equals(id)).map((one) => one.text);
  const names = altNamesIn(requested).map(hostOf);
  return {
    subject: attributes,
    organizations: textsOf(ORGANIZATION),
    commonNames: textsOf(COMMON_NAME),
    hosts: names.filter((name) => name !== undefined),
    hasOtherNames: names.includes(undefined),
    publicKey: spki,
  };
}

/** @param attributes of the request, among them the extensions that it asks for (RFC 2985 section 5.4.2) */
function altNamesIn(attributes: Element | undefined): Element[] {
  // Attributes and extensions both begin with their identifier and end with their value.
  const valuesOf = (list: Element[], id: Buffer): Element[] =>
    list.map((item) => readAll(item.body)).flatMap((parts) => (parts[0]?.raw.equals(id) ? parts.slice(-1) : []));
  const inside = ({ body }: Element): Element[] => readAll(body).flatMap((list) => exactly(list, Tag.SEQUENCE));
  const extensions = valuesOf(readAll(attributes?.body ?? Buffer.alloc(0)), EXTENSION_REQUEST).flatMap(inside);
  return valuesOf(extensions, ALT_NAMES).flatMap(inside);
}

function hostOf({ tag, body }: Element): string | undefined {
  if (tag === NameKind.IP) return body.length === 4 || body.length === 16 ? addressText(body) : undefined;
  const name = body.toString('latin1');
  return tag === NameKind.DNS && /^[\w*.-]+$/.test(name) ? name : undefined;
}

function verifySignature(info: Buffer, algorithm: Element, signature: Element, spki: Buffer): void {
  const hash = HASHES.get(encoded(readElement(algorithm.body, 0)).toString('hex'));
  if (hash === undefined) throw new Error('unable to verify certificate request signature: unknown algorithm');
  const key = publicKeyOf(spki);
  // The first byte of a BIT STRING is the number of unused bits, 0.
  if (!verify(hash, info, key, signature.body.subarray(1))) {
    throw new Error('unable to verify certificate request signature');
  }
}

function attributeOf(element: Element): SubjectAttribute {
  const [type, value] = exactly(element, Tag.SEQUENCE, 2);
  if (type!.tag !== Tag.OID) throw new Error('asn1: structure error: tags do not match');
  return { type: encoded(type!), text: textOf(value!) };
}

/** Decodes a string. Refuses encodings that parsers read differently. */
function textOf({ tag, body }: Element): string {
  const text = tag === Tag.BMP_STRING ? Buffer.from(body).swap16().toString('utf16le') : body.toString('utf8');
  const isAscii = /^[ -~]*$/.test(text);
  const known = tag === Tag.UTF8_STRING || tag === Tag.BMP_STRING;
  if (known || (isAscii && (tag === Tag.PRINTABLE_STRING || tag === Tag.IA5_STRING))) {
    if (!/[\p{Cc}\ufffd]/u.test(text)) return text;
  }
  throw new Error('asn1: syntax error: a name of the subject is no plain text');
}

/** @returns the parts of an element. @param counts allowed numbers of parts; any if empty */
function exactly(element: Element, tag: number, ...counts: readonly number[]): Element[] {
  const parts = element.tag === tag ? readAll(element.body) : [];
  if (element.tag !== tag || (counts.length > 0 && !counts.includes(parts.length))) {
    throw new Error('asn1: structure error: tags do not match');
  }
  return parts;
}

function encoded({ tag, body }: Element): Buffer {
  return der(tag, body);
}
