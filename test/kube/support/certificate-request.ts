import type { KeyObject } from 'node:crypto';
import { generateKeyPairSync, sign } from 'node:crypto';
import { bitString, der, explicit, integer, oid, pem, sequence, Tag, utf8 } from '../../../src/base/pki/der.js';

const { privateKey, publicKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
/** Of all requests that are made here. */
export const REQUEST_KEY = privateKey.export({ type: 'pkcs8', format: 'pem' }) as string;

export const COMMON_NAME = '2.5.4.3';
export const ORGANIZATION = '2.5.4.10';

/** A name's text in a string type of its own; a plain text is UTF-8. */
export type NameText = string | Buffer;

/** PEM, as `openssl req -new -subj ...` makes one. @param key that it claims to have @param altNames DER */
export function certificateRequest(
  subject: readonly (readonly [type: string, text: NameText])[] = [[COMMON_NAME, 'jane']],
  key: KeyObject = publicKey,
  altNames: readonly Buffer[] = [],
): string {
  const names = subject.map(([type, text]) =>
    der(Tag.SET, sequence(oid(type), typeof text === 'string' ? utf8(text) : text)),
  );
  const spki = key.export({ type: 'spki', format: 'der' });
  const extension = sequence(oid('2.5.29.17'), der(Tag.OCTET_STRING, sequence(...altNames)));
  const requested =
    altNames.length === 0 ? [] : [sequence(oid('1.2.840.113549.1.9.14'), der(Tag.SET, sequence(extension)))];
  const info = sequence(integer(Buffer.from([0])), sequence(...names), spki, explicit(0, ...requested));
  const algorithm = sequence(oid('1.2.840.10045.4.3.2'));
  return pem('CERTIFICATE REQUEST', sequence(info, algorithm, bitString(sign('sha256', info, privateKey))));
}

/** As a CertificateSigningRequest has it. */
export function base64Of(request: string): string {
  return Buffer.from(request, 'latin1').toString('base64');
}
