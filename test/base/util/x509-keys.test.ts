import { X509Certificate } from 'node:crypto';
import { expect, test } from 'vitest';
import { certify, makeCertificate, subjectOf } from '../../../src/base/pki/certificate.js';
import { bitString, oid, sequence } from '../../../src/base/pki/der.js';
import { Certificate } from '../../../src/base/pki/x509/parse.js';
import { Trust } from '../../../src/base/pki/x509/trust.js';

test('an authority whose key is the point at infinity is refused, and does not abort the process', () => {
  const issuer = makeCertificate({ commonName: 'issuer', isCa: true });
  const key = sequence(sequence(oid('1.2.840.10045.2.1'), oid('1.2.840.10045.3.1.7')), bitString(Buffer.from([0])));
  const odd = certify({ isCa: true }, subjectOf(issuer.cert), key, issuer.key);
  const leaf = makeCertificate({ commonName: 'leaf', issuer }).cert;
  const chain = [leaf, odd].map((pem) => new Certificate(new X509Certificate(pem).raw));
  expect(() => new Trust('').verify(chain, { usage: 'client' }, Date.now())).toThrow('signed by unknown authority');
});
