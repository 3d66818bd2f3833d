import type { KeyObject } from 'node:crypto';
import { createPublicKey } from 'node:crypto';
import type { Element } from '../der.js';
import { oid, readAll, readElement, Tag } from '../der.js';

/** Tags of the names that Go reads in subjectAltName and in name constraints. */
export const NameKind = { EMAIL: 0x81, DNS: 0x82, URI: 0x86, IP: 0x87 } as const;
const KINDS: readonly number[] = Object.values(NameKind);

/** An identifier as the hex of its content, the form in which a Certificate has them. */
export const idOf = (dotted: string): string => oid(dotted).subarray(2).toString('hex');

const COMMON_NAME = idOf('2.5.4.3');
const EXTENSIONS = new Map(
  Object.entries({
    keyId: '2.5.29.14',
    keyUsage: '2.5.29.15',
    altNames: '2.5.29.17',
    basicConstraints: '2.5.29.19',
    nameConstraints: '2.5.29.30',
    distributionPoints: '2.5.29.31',
    policies: '2.5.29.32',
    policyMappings: '2.5.29.33',
    policyConstraints: '2.5.29.36',
    extendedUsage: '2.5.29.37',
    inhibitAnyPolicy: '2.5.29.54',
  }).map(([name, dotted]) => [idOf(dotted), name]),
);
const KEY_CERT_SIGN = 0x04;
const EC_KEY = idOf('1.2.840.10045.2.1');
const UNCOMPRESSED_POINT = 0x04;

/** The parts of an X.509 certificate (RFC 5280) that Go's verification reads. */
export class Certificate {
  readonly raw: Buffer;
  /** The signed content, the algorithm of its signature, and the signature. */
  readonly signed: Buffer;
  readonly algorithm: readonly Element[];
  readonly signature: Buffer;
  readonly serial: Buffer;
  /** Names are compared as bytes. */
  readonly issuer: Buffer;
  readonly subject: Buffer;
  /** The last one, as in Go; '' for none. */
  readonly commonName: string;
  /** Unix time in ms. */
  readonly notBefore: number;
  readonly notAfter: number;
  readonly spki: Buffer;
  /** Whether basic constraints say so. Version 1 has none, and may sign only as a trusted root. */
  isCa = false;
  maySign: boolean;
  pathLengthMax = Number.POSITIVE_INFINITY;
  /** Empty for any usage. */
  usages: readonly string[] = [];
  /** Null without the extension. */
  altNames: readonly Element[] | null = null;
  constraints: { readonly permitted: readonly Element[]; readonly excluded: readonly Element[] } | null = null;
  policies: readonly string[] = [];
  /** Pairs of the issuer's policy and the subject's. */
  policyMappings: readonly (readonly string[])[] = [];
  /** Further certificates after which each rule of policies applies. */
  requireExplicitPolicy = Number.POSITIVE_INFINITY;
  inhibitPolicyMapping = Number.POSITIVE_INFINITY;
  inhibitAnyPolicy = Number.POSITIVE_INFINITY;
  /** Content of the extension subjectKeyIdentifier, an OCTET STRING in DER; null without it. */
  keyId: Buffer | null = null;
  hasUnknownCritical = false;
  #signsCertificates = true;
  #key: KeyObject | null = null;

  /** @param bytes DER; what follows the certificate is ignored. @throws Error with Go's text */
  constructor(bytes: Buffer) {
    this.raw = must(readElement(bytes, 0), Tag.SEQUENCE).raw;
    const [tbs, algorithm, signature] = listIn(this.raw);
    this.signed = must(tbs, Tag.SEQUENCE).raw;
    this.algorithm = readAll(must(algorithm, Tag.SEQUENCE).body);
    this.signature = must(signature, Tag.BIT_STRING).body.subarray(1);
    const fields = listIn(this.signed);
    const version = fields[0]?.tag === 0xa0 ? count(readElement(fields.shift()!.body, 0)) + 1 : 1;
    if (version > 3) throw new Error('x509: invalid version');
    const [serial, inner, issuer, validity, subject, spki, ...rest] = fields;
    this.serial = must(serial, Tag.INTEGER).body;
    if (this.serial[0]! >= 0x80) throw new Error('x509: negative serial number');
    if (!must(inner, Tag.SEQUENCE).raw.equals(algorithm!.raw)) {
      throw new Error("x509: inner and outer signature algorithm identifiers don't match");
    }
    this.issuer = must(issuer, Tag.SEQUENCE).raw;
    this.subject = must(subject, Tag.SEQUENCE).raw;
    this.commonName = this.subjectValues(COMMON_NAME).at(-1) ?? '';
    const [notBefore, notAfter] = readAll(must(validity, Tag.SEQUENCE).body);
    this.notBefore = timeOf(notBefore);
    this.notAfter = timeOf(notAfter);
    this.spki = must(spki, Tag.SEQUENCE).raw;
    const extensions = version === 3 ? rest.find(({ tag }) => tag === 0xa3) : undefined;
    const seen = new Set<string>();
    for (const extension of extensions === undefined ? [] : listIn(extensions.body)) {
      const parts = readAll(extension.body);
      const type = id(parts[0]);
      if (seen.has(type)) throw new Error('x509: certificate contains duplicate extension');
      seen.add(type);
      const isKnown = this.#read(EXTENSIONS.get(type), must(parts.at(-1), Tag.OCTET_STRING).body);
      if (!isKnown && isTrue(parts[1])) this.hasUnknownCritical = true;
    }
    this.maySign = (this.isCa || version < 3) && this.#signsCertificates;
  }

  /** @throws Error for a key that Go or OpenSSL cannot read */
  get key(): KeyObject {
    this.#key ??= publicKeyOf(this.spki);
    return this.#key;
  }

  /** @param type as `idOf` gives it. @returns the values of one attribute of the subject. @throws Error for invalid text */
  subjectValues(type: string): string[] {
    const attributes = listIn(this.subject).flatMap((set) => readAll(set.body).map(({ body }) => readAll(body)));
    return attributes.flatMap(([name, value]) => (id(name) === type && value !== undefined ? [textOf(value)] : []));
  }

  /** @returns the values of one kind in subjectAltName */
  names(kind: number): Buffer[] {
    return (this.altNames ?? []).filter(({ tag }) => tag === kind).map(({ body }) => body);
  }

  /** @returns whether all of the extension is understood */
  #read(name: string | undefined, value: Buffer): boolean {
    switch (name) {
      case 'keyId':
        this.keyId = value;
        // Go refuses this extension if it is critical.
        return false;
      case 'keyUsage': {
        // Go ignores these bits, except for the right to sign certificates.
        const bits = must(readElement(value, 0), Tag.BIT_STRING).body.subarray(1);
        this.#signsCertificates = bits.every((byte) => byte === 0) || (bits[0]! & KEY_CERT_SIGN) !== 0;
        return true;
      }
      case 'basicConstraints': {
        const parts = listIn(value);
        this.isCa = isTrue(parts[0]);
        this.pathLengthMax = count(parts.find(({ tag }) => tag === Tag.INTEGER));
        return true;
      }
      case 'altNames':
        this.altNames = validNames(listIn(value), 1);
        return this.altNames.some(({ tag }) => KINDS.includes(tag));
      case 'nameConstraints': {
        const subtrees = (tag: number): Element[] => {
          const trees = listIn(value).flatMap((part) => (part.tag === tag ? readAll(part.body) : []));
          const bases = trees.map(({ body }) => readElement(body, 0));
          return validNames(bases, 2);
        };
        this.constraints = { permitted: subtrees(0xa0), excluded: subtrees(0xa1) };
        const all = Object.values(this.constraints).flat();
        if (all.length === 0) throw new Error('x509: empty name constraints extension');
        if (all.some(({ tag, body }) => tag === NameKind.DNS && !isDomain(String(body).replace(/^\./, '')))) {
          throw new Error('x509: failed to parse dnsName constraint');
        }
        return all.every(({ tag }) => KINDS.includes(tag));
      }
      case 'extendedUsage':
        this.usages = listIn(value).map(id);
        return true;
      case 'policies':
        this.policies = listIn(value).map(({ body }) => id(readElement(body, 0)));
        return true;
      case 'policyMappings':
        this.policyMappings = listIn(value).map(({ body }) => readAll(body).map(id));
        return true;
      case 'policyConstraints':
        this.requireExplicitPolicy = count(listIn(value).find(({ tag }) => tag === 0x80));
        this.inhibitPolicyMapping = count(listIn(value).find(({ tag }) => tag === 0x81));
        return true;
      case 'inhibitAnyPolicy':
        this.inhibitAnyPolicy = count(readElement(value, 0));
        return true;
      default:
        return name !== undefined;
    }
  }
}

/**
 * Reads a SubjectPublicKeyInfo. Like Go, it takes only uncompressed points of a curve: OpenSSL also reads the point at
 * infinity, and Node aborts the process when it is asked for the details of that key.
 * @throws Error for an invalid key
 */
export function publicKeyOf(spki: Buffer): KeyObject {
  const [algorithm, key] = listIn(spki);
  const isCurve = id(readElement(must(algorithm, Tag.SEQUENCE).body, 0)) === EC_KEY;
  if (isCurve && must(key, Tag.BIT_STRING).body[1] !== UNCOMPRESSED_POINT) {
    throw new Error('x509: failed to unmarshal elliptic curve point');
  }
  return createPublicKey({ key: spki, format: 'der', type: 'spki' });
}

/** Whether a name is empty, or has only labels of visible ASCII. */
export function isDomain(name: string): boolean {
  return name === '' || name.split('.').every((label) => /^[!-~]+$/.test(label));
}

/** @param parts 1 for names; 2 for constraints, where a mask follows each address */
function validNames(names: Element[], parts: number): Element[] {
  for (const { tag, body } of names) {
    if (tag === NameKind.IP) {
      if (body.length !== 4 * parts && body.length !== 16 * parts) throw new Error('x509: cannot parse IP address');
    } else if (KINDS.includes(tag) && body.some((byte) => byte >= 0x80)) throw new Error('x509: name is not ASCII');
  }
  return names;
}

function must(element: Element | undefined, tag: number): Element {
  if (element?.tag !== tag) throw new Error('x509: malformed certificate');
  return element;
}

function listIn(bytes: Buffer): Element[] {
  return readAll(must(readElement(bytes, 0), Tag.SEQUENCE).body);
}

export function id(element: Element | undefined): string {
  return must(element, Tag.OID).body.toString('hex');
}

function isTrue(element: Element | undefined): boolean {
  if (element?.tag !== Tag.BOOLEAN) return false;
  if (!/^(?:00|ff)$/.test(element.body.toString('hex'))) throw new Error('x509: malformed certificate');
  return element.body[0] !== 0;
}

/** @returns an integer that is not negative; Infinity if it is absent */
function count(element: Element | undefined): number {
  if (element === undefined) return Number.POSITIVE_INFINITY;
  if ((element.body[0] ?? 0x80) >= 0x80) throw new Error('x509: malformed certificate');
  return Number.parseInt(element.body.toString('hex'), 16);
}

function textOf({ tag, body }: Element): string {
  if (tag === Tag.BMP_STRING) return Buffer.from(body).swap16().toString('utf16le').replace(/\0$/, '');
  return tag === Tag.UTF8_STRING
    ? new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(body)
    : body.toString('latin1');
}

function timeOf(element: Element | undefined): number {
  const text = String(element?.body);
  const full = element?.tag === Tag.UTC_TIME ? `${text < '50' ? 20 : 19}${text}` : text;
  const parts = /^(\d{4})(\d\d)(\d\d)(\d\d)(\d\d)(\d\d)?(Z|[+-]\d{4})$/.exec(full);
  const [, year, month, day, hour, minute, second = '00', zone] = parts ?? [];
  const time = parts === null ? Number.NaN : Date.parse(`${year}-${month}-${day}T${hour}:${minute}:${second}${zone}`);
  if (Number.isNaN(time)) throw new Error('x509: malformed validity');
  return time;
}
