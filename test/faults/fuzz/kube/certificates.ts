/** X.509 as the store and the Kubernetes API verify it, certificate requests, and revocation lists. */
import assert from 'node:assert';
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { readRevocations } from '../../../../src/base/env/tls/revocation.js';
import { certify, makeCertificate, signed, subjectOf } from '../../../../src/base/pki/certificate.js';
import { parseCertificateRequest } from '../../../../src/base/pki/certificate-request.js';
import {
  bitString,
  der,
  explicit,
  integer,
  oid,
  pem,
  readAll,
  sequence,
  Tag,
  time,
  utf8,
} from '../../../../src/base/pki/der.js';
import { altNames } from '../../../../src/base/pki/x509/hosts.js';
import { Certificate } from '../../../../src/base/pki/x509/parse.js';
import { Trust } from '../../../../src/base/pki/x509/trust.js';
import { CertificateAuthorities } from '../../../../src/kube/apiserver/authn/index.js';
import type { FuzzTarget } from '../target.js';
import type { Draw } from './draw.js';
import { declared, drawn } from './draw.js';

const NOW = Date.parse('2026-07-01T00:00:00Z');
const ROOT = makeCertificate({ commonName: 'root', isCa: true, notBefore: NOW - 1000 });
const ROOT_KEY = new X509Certificate(ROOT.cert).publicKey.export({ type: 'spki', format: 'der' });
const ECDSA = sequence(oid('1.2.840.10045.4.3.2'));
const signer = createPrivateKey(ROOT.key);
const bytes = (text: string): Buffer => Buffer.from(text, 'latin1');
const hex = (text: string): Buffer => Buffer.from(text, 'hex');
const TRUE = der(Tag.BOOLEAN, hex('ff'));

/** Valid keys, and ones that OpenSSL reads although they are none. */
function publicKey(draw: Draw): Buffer {
  if (!draw.oneIn(8)) return ROOT_KEY;
  const curve = oid(draw.pick(['1.2.840.10045.3.1.7', '1.3.132.0.34', '1.3.132.0.10', '1.2.156.10197.1.301']));
  const number = () => integer(hex(draw.pick(['00', '01', '010001', 'ff'.repeat(256), draw.long('ff', 60_000)])));
  const [algorithm, key] = draw.either<[Buffer[], Buffer]>(
    () => [[oid('1.2.840.10045.2.1'), curve], hex(draw.pick(['', '00', `02${'00'.repeat(32)}`]))],
    () => [[oid(`1.2.840.113549.1.1.${draw.pick([1, 10])}`)], sequence(number(), number())],
    () => [[oid(`1.3.101.${110 + draw.below(4)}`)], Buffer.alloc(draw.pick([0, 32, 57]))],
    () => [[oid('1.2.840.10040.4.1'), ...draw.some(1, () => sequence(number(), number(), number()))], number()],
  );
  return sequence(sequence(...algorithm), bitString(key));
}

function list(draw: Draw, item: () => Buffer): Buffer[] {
  const items = [item(), ...draw.some(2, item)];
  return items.concat(new Array(draw.times(60_000 / items[0]!.length) - 1).fill(items[0]));
}

function subject(draw: Draw): Buffer {
  const text = () =>
    der(draw.oneIn(9) ? draw.pick([0x13, 0x14, 0x16, 0x1e, 0x02]) : 0x0c, Buffer.from(draw.name().slice(0, 999)));
  return sequence(
    ...list(draw, () => der(Tag.SET, sequence(oid(draw.pick(['2.5.4.3', '2.5.4.10', '1.2.3'])), text()))),
  );
}

function extension(draw: Draw, type: number): Buffer {
  const name = (parts: number) =>
    draw.either(
      () => der(0x82, bytes(draw.pick(['a.example', '*.example', '.example', '', 'a..b', draw.long('a.', 30_000)]))),
      () => der(0x87, Buffer.alloc(draw.pick([4, 16, 16, 5]) * parts, draw.pick([0, 255]))),
      () => der(0x81, bytes(draw.pick(['a@a.example', '@', 'a.example']))),
      () => der(draw.pick([0x86, 0xa4]), bytes(`https://${draw.long('a', 30_000)}.example:1/`)),
    );
  const policy = () => oid(draw.pick(['2.5.29.32.0', '1.2.3', '1.2.4']));
  const count = () => hex(draw.pick(['00', '01', '7fffffffffffffffff']));
  const values: Record<number, () => Buffer> = {
    15: () => bitString(hex(draw.pick(['', '04', '80']))),
    17: () => sequence(...list(draw, () => name(1))),
    19: () => sequence(TRUE, ...draw.some(1, () => integer(count()))),
    30: () => sequence(der(draw.pick([0xa0, 0xa1]), ...list(draw, () => sequence(name(2))))),
    32: () => sequence(...list(draw, () => sequence(policy()))),
    33: () => sequence(...list(draw, () => sequence(policy(), policy()))),
    36: () => sequence(der(draw.pick([0x80, 0x81]), count())),
    37: () => sequence(...list(draw, () => oid(`1.3.6.1.5.5.7.3.${1 + draw.below(3)}`))),
    54: () => integer(count()),
  };
  const value = der(Tag.OCTET_STRING, values[type]?.() ?? sequence());
  return sequence(oid(`2.5.29.${type}`), ...draw.some(1, () => TRUE), value);
}

/** Contents of a chain's certificates, the leaf first, without signatures. */
function chain(draw: Draw): Buffer {
  const names = [subject(draw), ...draw.some(3, () => subject(draw)), subjectOf(ROOT.cert)];
  const contents = names.slice(0, -1).map((name, i) => {
    const types = [15, 17, 30, 32, 33, 36, 37, 54, 99].filter((type) => draw.oneIn(type === 17 ? 2 : 8));
    const extensions = [...types, ...(i > 0 ? [19] : [])].map((type) => extension(draw, type));
    const validity = sequence(time(NOW - 1000), time(draw.oneIn(12) ? 0 : draw.pick([NOW, 253_402_300_799_000])));
    const head = [explicit(0, integer(hex('02'))), integer(hex('01')), ECDSA, names[i + 1]!, validity];
    return sequence(...head, name, publicKey(draw), explicit(3, sequence(...extensions)));
  });
  return Buffer.concat(
    contents.concat(new Array(draw.times(60_000 / contents.at(-1)!.length) - 1).fill(contents.at(-1))),
  );
}

/** Errors of our parsers are plain; those of Node and OpenSSL have a code. */
function refusal(error: unknown): false {
  return (error as NodeJS.ErrnoException).code?.match(/^ERR_(OSSL|ENCODING|INVALID_BUFFER|CRYPTO)/)
    ? false
    : declared(error, Error);
}

const trust = new Trust(ROOT.cert);
const authorities = new CertificateAuthorities({ client: ROOT.cert }, () => NOW);
const stranger = new Trust(makeCertificate({ commonName: 'root', isCa: true, notBefore: NOW - 1000 }).cert);

/** Signs each content first, so that mutations get past the signatures. */
const x509: FuzzTarget = {
  name: 'x509',
  inputs: drawn(chain),
  quickInputs: 100,
  run(input) {
    let raws: Buffer[];
    try {
      raws = readAll(input.subarray(0, 100_000)).map(({ raw }, i) => (i < 99 ? signed(raw, signer) : raw));
    } catch {
      // OpenSSL ends such a handshake, but a list of authorities in a file reaches our parser.
      raws = [input];
    }
    try {
      const certificates = [raws[0] ?? input, ...raws.slice(1)].map((raw) => new Certificate(raw));
      altNames(certificates[0]!);
      authorities.identify(certificates);
      const role =
        input.length % 4 ? ({ usage: 'client' } as const) : ({ usage: 'server', host: 'a.example' } as const);
      trust.verify(certificates, role, NOW);
      assert.throws(() => stranger.verify(certificates, role, NOW));
      return true;
    } catch (err) {
      return refusal(err);
    }
  },
};

function revocationList(draw: Draw): Buffer {
  const entries = sequence(...list(draw, () => sequence(integer(Buffer.from(draw.name())), time(NOW))));
  return sequence(sequence(integer(hex('01')), ECDSA, subject(draw), time(NOW), ...draw.some(1, () => entries)));
}

/** An input is the content of a request, which gets signed, or a whole file. */
const requests: FuzzTarget = {
  name: 'x509-request',
  inputs: drawn((draw) => {
    if (draw.oneIn(5)) return revocationList(draw);
    const info = sequence(integer(hex('00')), subject(draw), publicKey(draw), explicit(0));
    return draw.oneIn(5) ? draw.long(pem('CERTIFICATE REQUEST', signed(info, signer))) : info;
  }),
  words: ['-----BEGIN CERTIFICATE REQUEST-----\n', '-----BEGIN X509 CRL-----', '\n', '='],
  run(input) {
    try {
      readRevocations(input);
    } catch (err) {
      refusal(err);
    }
    try {
      const text =
        input[0] === Tag.SEQUENCE ? pem('CERTIFICATE REQUEST', signed(input, signer)) : input.toString('latin1');
      const { subject: attributes, publicKey: key } = parseCertificateRequest(text);
      const name = sequence(...attributes.map(({ type, text: value }) => der(Tag.SET, sequence(type, utf8(value)))));
      certify({ issuer: ROOT }, name, key, signer);
      return true;
    } catch (err) {
      return refusal(err);
    }
  },
};

export const certificateTargets: readonly FuzzTarget[] = [x509, requests];
