import type { KeyObject } from 'node:crypto';
import { constants, verify } from 'node:crypto';
import { readAll, readElement } from '../der.js';
import type { Certificate } from './parse.js';
import { id, idOf } from './parse.js';

/** Type of key and hash for each algorithm that Go accepts. SHA-1 and MD5 are not among them. */
const ALGORITHMS = new Map<string, readonly [string, string | null]>([
  [idOf('1.2.840.113549.1.1.11'), ['rsa', 'sha256']],
  [idOf('1.2.840.113549.1.1.12'), ['rsa', 'sha384']],
  [idOf('1.2.840.113549.1.1.13'), ['rsa', 'sha512']],
  [idOf('1.2.840.10045.4.3.2'), ['ec', 'sha256']],
  [idOf('1.2.840.10045.4.3.3'), ['ec', 'sha384']],
  [idOf('1.2.840.10045.4.3.4'), ['ec', 'sha512']],
  [idOf('1.3.101.112'), ['ed25519', null]],
]);
const RSA_PSS = idOf('1.2.840.113549.1.1.10');
const PSS_HASHES = new Map(
  ['sha256', 'sha384', 'sha512'].map((hash, i) => [idOf(`2.16.840.1.101.3.4.2.${i + 1}`), hash]),
);
const PSS = { padding: constants.RSA_PKCS1_PSS_PADDING, saltLength: constants.RSA_PSS_SALTLEN_DIGEST };
const CURVES = ['secp224r1', 'prime256v1', 'secp384r1', 'secp521r1'];

/** Whether Go's TLS works with this key. */
export function isSupported({ asymmetricKeyType: type, asymmetricKeyDetails: details }: KeyObject): boolean {
  const { modulusLength = 0, namedCurve = '', publicExponent = 0n } = details ?? {};
  if (type === 'rsa') return modulusLength >= 1024 && modulusLength <= 8192 && publicExponent < 2n ** 31n;
  return type === 'ec' ? CURVES.includes(namedCurve) : type === 'ed25519';
}

/** @returns null if `parent` has signed `child`, or Go's reason */
export function checkSignature(child: Certificate, parent: Certificate): string | null {
  if (!parent.maySign) return 'x509: invalid signature: parent certificate cannot sign this kind of certificate';
  try {
    const { key } = parent;
    const [algorithm, parameters] = child.algorithm;
    const isPss = id(algorithm) === RSA_PSS;
    const [type, hash] = isPss ? ['rsa', pssHash(parameters!.body)] : (ALGORITHMS.get(id(algorithm)) ?? []);
    if (hash === undefined) return 'x509: cannot verify signature: insecure or unknown algorithm, such as SHA-1';
    if (!isSupported(key)) return 'x509: cannot verify signature: unsupported key';
    if (key.asymmetricKeyType === type && verify(hash, child.signed, { key, ...(isPss && PSS) }, child.signature)) {
      return null;
    }
  } catch {
    // A malformed key or signature proves nothing.
  }
  return 'x509: signature verification failure';
}

function pssHash(parameters: Buffer): string | undefined {
  const hash = readAll(parameters).find(({ tag }) => tag === 0xa0);
  return hash && PSS_HASHES.get(id(readElement(readElement(hash.body, 0).body, 0)));
}
