import { readAll, readElement, Tag } from '../../pki/der.js';

/** Tag of the optional extensions, which follow the header of an empty list. */
const EXTENSIONS = 0xa0;
const PEM = /-----BEGIN X509 CRL-----([^-]+)-----END X509 CRL-----/g;

export interface Revocations {
  /** Name of the CA that made the list, DER. */
  readonly issuer: Buffer;
  /** Upper-case hex without leading zeros, as in node:crypto. */
  readonly serials: ReadonlySet<string>;
}

/**
 * Reads certificate revocation lists (RFC 5280 section 5): one in DER, or several in PEM. As in etcd, their signatures and
 * ages are not checked: the operator provides the file.
 * @throws Error for an invalid list
 */
export function readRevocations(file: Buffer): Revocations[] {
  const blocks = [...file.toString('latin1').matchAll(PEM)].map(([, base64]) => Buffer.from(base64!, 'base64'));
  return (blocks.length === 0 ? [file] : blocks).map(readList);
}

function readList(bytes: Buffer): Revocations {
  const list = readElement(bytes, 0);
  const tbs = list.tag === Tag.SEQUENCE ? readAll(list.body)[0] : undefined;
  if (tbs?.tag !== Tag.SEQUENCE) throw new Error('x509: malformed crl');
  const fields = readAll(tbs.body);
  let i = 0;
  // Optional version, algorithm, issuer, thisUpdate, optional nextUpdate.
  if (fields[i]?.tag === Tag.INTEGER) i++;
  const issuer = fields[i + 1]?.raw;
  if (issuer === undefined) throw new Error('x509: malformed crl');
  i += 2;
  while (fields[i]?.tag === Tag.UTC_TIME || fields[i]?.tag === Tag.GENERALIZED_TIME) i++;
  const entries = fields[i];
  const serials = new Set<string>();
  if (entries === undefined || entries.tag === EXTENSIONS) return { issuer, serials };
  if (entries.tag !== Tag.SEQUENCE) throw new Error('x509: malformed crl');
  for (const entry of readAll(entries.body)) {
    const serial = readAll(entry.body)[0];
    if (serial?.tag !== Tag.INTEGER) throw new Error('x509: malformed crl');
    serials.add(plainSerial(serial.body.toString('hex')));
  }
  return { issuer, serials };
}

export function plainSerial(hex: string): string {
  return hex.replace(/^0+(?=.)/, '').toUpperCase();
}
