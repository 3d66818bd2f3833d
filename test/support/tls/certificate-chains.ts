/** Chains of certificates, usual and odd, each with Go's verdict. test/base/pki/x509.long.test.ts asks Go itself. */
import type { KeyObject, KeyPairKeyObjectResult } from 'node:crypto';
import { constants, generateKeyPairSync, randomBytes, sign } from 'node:crypto';
import { bitString, der, explicit, integer, oid, pem, sequence, Tag, time, utf8 } from '../../../src/base/pki/der.js';
import { addressBytes } from '../../../src/base/util/net/addresses.js';

const HOUR_MS = 3_600_000;
const TRUE = der(Tag.BOOLEAN, Buffer.from([0xff]));
const NULL = der(5);
const byte = (n: number): Buffer => Buffer.from([n]);
const extension = (id: string, value: Buffer, isCritical = false): Buffer =>
  sequence(oid(id), ...(isCritical ? [TRUE] : []), der(Tag.OCTET_STRING, value));

export const dns = (name: string): Buffer => der(0x82, Buffer.from(name));
export const email = (name: string): Buffer => der(0x81, Buffer.from(name));
export const uri = (name: string): Buffer => der(0x86, Buffer.from(name));
export const ip = (...addresses: string[]): Buffer => der(0x87, ...addresses.map(addressBytes));
export const names = (...list: Buffer[]): Buffer => extension('2.5.29.17', sequence(...list));
export const ca = (pathLength?: number): Buffer =>
  extension('2.5.29.19', sequence(TRUE, ...(pathLength === undefined ? [] : [integer(byte(pathLength))])), true);
export const notCa = extension('2.5.29.19', sequence());
export const keyId = (id: string): Buffer => extension('2.5.29.14', der(Tag.OCTET_STRING, Buffer.from(id)));
export const keyUsage = (bits: number): Buffer => extension('2.5.29.15', bitString(byte(bits)), true);
export const [SERVER, CLIENT, ANY] = ['1.3.6.1.5.5.7.3.1', '1.3.6.1.5.5.7.3.2', '2.5.29.37.0'];
export const usages = (...ids: string[]): Buffer => extension('2.5.29.37', sequence(...ids.map(oid)));
export function constraints(permitted: Buffer[], excluded: Buffer[] = [], isCritical = true): Buffer {
  const trees = [permitted, excluded].flatMap((list, i) =>
    list.length === 0 ? [] : [explicit(i, ...list.map((base) => sequence(base)))],
  );
  return extension('2.5.29.30', sequence(...trees), isCritical);
}
export const policies = (...ids: string[]): Buffer =>
  extension('2.5.29.32', sequence(...ids.map((id) => sequence(oid(id)))));
export const mapping = (from: string, to: string): Buffer =>
  extension('2.5.29.33', sequence(sequence(oid(from), oid(to))));
export const policyConstraints = (explicitAfter: number, noMappingAfter = 9): Buffer =>
  extension('2.5.29.36', sequence(der(0x80, byte(explicitAfter)), der(0x81, byte(noMappingAfter))), true);
export const inhibitAny = (after: number): Buffer => extension('2.5.29.54', integer(byte(after)), true);

const KEYS = {
  p256: () => generateKeyPairSync('ec', { namedCurve: 'P-256' }),
  secp256k1: () => generateKeyPairSync('ec', { namedCurve: 'secp256k1' }),
  ed25519: () => generateKeyPairSync('ed25519'),
  ed448: () => generateKeyPairSync('ed448'),
  rsa: () => generateKeyPairSync('rsa', { modulusLength: 1024 }),
  rsa768: () => generateKeyPairSync('rsa', { modulusLength: 768 }),
};

export interface Spec {
  readonly name?: string;
  /** Further attributes of the subject, after its common name. */
  readonly attributes?: readonly (readonly [id: string, value: string])[];
  /** Default: those of an authority, or for the leaf the host's name. Null makes version 1. */
  readonly extensions?: readonly Buffer[] | null;
  readonly key?: keyof typeof KEYS;
  readonly hash?: 'sha1' | 'sha224' | 'sha256' | 'sha512' | 'pss';
  /** Hours from now. */
  readonly validity?: readonly [number, number];
  readonly serial?: Buffer;
  /** Signed by another key than the issuer's. */
  readonly isForged?: boolean;
  /** An intermediate is sent twice, first as an expired certificate for the same key. */
  readonly isRenewed?: boolean;
}

export interface Chain {
  /** PEM: the trusted certificate; the leaf and its intermediates; the leaf's key. */
  readonly ca: string;
  readonly cert: string;
  readonly key: string;
  readonly host: string;
}

/** @param specs leaf first; the last is trusted */
export function makeChain(specs: readonly Spec[], host = 'm.store.test'): Chain {
  const keys = specs.map(({ key = 'p256' }) => KEYS[key]() as KeyPairKeyObjectResult);
  const subject = (i: number): Buffer => {
    const { name = `certificate ${i}`, attributes = [] } = specs[i]!;
    const all = [['2.5.4.3', name] as const, ...attributes];
    return sequence(...all.map(([id, value]) => der(Tag.SET, sequence(oid(id), utf8(value)))));
  };
  const issue = (spec: Spec, i: number): string => {
    const above = Math.min(i + 1, specs.length - 1);
    const signer = spec.isForged ? KEYS.p256().privateKey : keys[above]!.privateKey;
    const { algorithm, signature } = signing(signer, spec.hash ?? 'sha256');
    const { extensions = i === 0 ? [names(dns(host))] : [ca()], validity = [-1, 1] } = spec;
    const tbs = sequence(
      ...(extensions === null ? [] : [explicit(0, integer(byte(2)))]),
      spec.serial ?? integer(randomBytes(8)),
      algorithm,
      subject(above),
      sequence(...validity.map((hours) => time(Date.now() + hours * HOUR_MS))),
      subject(i),
      keys[i]!.publicKey.export({ type: 'spki', format: 'der' }),
      ...(extensions?.length ? [explicit(3, sequence(...extensions))] : []),
    );
    return pem('CERTIFICATE', sequence(tbs, algorithm, bitString(signature(tbs))));
  };
  const all = specs.map(
    (spec, i) => (spec.isRenewed ? issue({ ...spec, validity: [-2, -1] }, i) : '') + issue(spec, i),
  );
  const key = keys[0]!.privateKey.export({ type: 'pkcs8', format: 'pem' }) as string;
  return { ca: all.at(-1)!, cert: all.slice(0, Math.max(1, all.length - 1)).join(''), key, host };
}

function signing(key: KeyObject, hash: NonNullable<Spec['hash']>) {
  const type = key.asymmetricKeyType;
  if (type === 'ed25519' || type === 'ed448') {
    const algorithm = sequence(oid(type === 'ed25519' ? '1.3.101.112' : '1.3.101.113'));
    return { algorithm, signature: (tbs: Buffer) => sign(null, tbs, key) };
  }
  if (hash === 'pss') {
    const sha256 = sequence(oid('2.16.840.1.101.3.4.2.1'), NULL);
    const mask = sequence(oid('1.2.840.113549.1.1.8'), sha256);
    const parameters = sequence(explicit(0, sha256), explicit(1, mask), explicit(2, integer(byte(32))));
    const padded = { key, padding: constants.RSA_PKCS1_PSS_PADDING, saltLength: 32 };
    const algorithm = sequence(oid('1.2.840.113549.1.1.10'), parameters);
    return { algorithm, signature: (tbs: Buffer) => sign('sha256', tbs, padded) };
  }
  const algorithm =
    type === 'rsa'
      ? sequence(oid(`1.2.840.113549.1.1.${{ sha1: 5, sha224: 14, sha256: 11, sha512: 13 }[hash]}`), NULL)
      : sequence(oid(`1.2.840.10045.4.${{ sha1: '1', sha224: '3.1', sha256: '3.2', sha512: '3.4' }[hash]}`));
  return { algorithm, signature: (tbs: Buffer) => sign(hash, tbs, key) };
}

const HOST = names(dns('m.store.test'));
const leaf = (...extensions: Buffer[]): Spec => ({ extensions: [HOST, ...extensions] });
const named = (...list: Buffer[]): Spec => ({ extensions: [names(...list)] });
const authority = (...extensions: Buffer[]): Spec => ({ extensions: [ca(), ...extensions] });
export const UNKNOWN = extension('1.2.3.4', NULL, true);
const SAME = { name: 'kubernetes' };
const DIRECTORY = der(0xa4, sequence(der(Tag.SET, sequence(oid('2.5.4.10'), utf8('other')))));

/** The roles in which Go accepts the leaf. */
export type Verdict = 'both' | 'server' | 'client' | 'none';

export const CHAINS: readonly (readonly [what: string, verdict: Verdict, specs: Spec[], host?: string])[] = [
  ['a plain chain', 'both', [{}, {}, {}]],
  ['the subject of its authority', 'both', [SAME, SAME]],
  ['one subject along the whole chain', 'both', [SAME, SAME, SAME]],
  ['the subject of its authority and a forged signature', 'none', [{ ...SAME, isForged: true }, SAME]],
  ['a forged intermediate', 'none', [{}, { isForged: true }, {}]],
  ['a self-signed leaf that is trusted itself', 'both', [leaf(notCa, keyUsage(0x80))]],
  [
    'a key usage without digitalSignature',
    'both',
    [{ ...leaf(keyUsage(0x30), usages(SERVER, CLIENT)), key: 'rsa' }, {}],
  ],
  ['the key usage of an authority', 'both', [leaf(keyUsage(0x04)), {}]],
  ["Netscape's type for servers", 'both', [leaf(extension('2.16.840.1.113730.1.1', bitString(byte(0x40)))), {}]],
  ['any extended usage', 'both', [leaf(usages(ANY)), {}]],
  ['the extended usage of servers', 'server', [leaf(usages(SERVER)), {}]],
  ['an unknown extended usage', 'none', [leaf(usages('1.2.3')), {}]],
  ['an intermediate for clients', 'client', [leaf(usages(SERVER, CLIENT)), authority(usages(CLIENT)), {}]],
  ['a root for servers', 'server', [{}, authority(usages(SERVER))]],
  ['an expired leaf', 'none', [{ validity: [-2, -1] }, {}]],
  ['a leaf that is not yet valid', 'none', [{ validity: [1, 2] }, {}]],
  ['an expired intermediate', 'none', [{}, { validity: [-2, -1] }, {}]],
  ['an expired intermediate before its renewal', 'both', [{}, { isRenewed: true }, {}]],
  ['a forged intermediate that was renewed', 'none', [{}, { isRenewed: true, isForged: true }, {}]],
  [
    "another serial number in its issuer's identifier",
    'both',
    [leaf(extension('2.5.29.35', sequence(der(0x82, byte(1))))), {}, {}],
  ],
  ['an expired root', 'none', [{}, { validity: [-2, -1] }]],
  ['a root that is valid beyond 2050', 'both', [{}, { validity: [-1, 900_000] }]],
  ['an intermediate that is no authority', 'none', [{}, { extensions: [notCa] }, {}]],
  ['a root without basic constraints', 'none', [{}, { extensions: [keyUsage(0x04)] }]],
  ['a root of version 1', 'both', [{}, { extensions: null }]],
  ['an intermediate of version 1', 'none', [{}, { extensions: null }, {}]],
  ['a root that may not sign certificates', 'none', [{}, authority(keyUsage(0x80))]],
  ['a path as long as allowed', 'both', [{}, { extensions: [ca(0)] }, { extensions: [ca(1)] }]],
  ['a path that is too long', 'none', [{}, {}, { extensions: [ca(0)] }]],
  ['an unknown critical extension', 'none', [leaf(UNKNOWN), {}]],
  ['an unknown critical extension in the root', 'none', [{}, authority(UNKNOWN)]],
  ['an extension twice', 'none', [leaf(HOST), {}]],
  ['a negative serial number', 'none', [{ serial: der(Tag.INTEGER, byte(0x80)) }, {}]],
  ['a signature with SHA-1', 'none', [{ hash: 'sha1' }, { key: 'rsa' }]],
  ['an intermediate signed with SHA-1', 'none', [{}, { hash: 'sha1' }, {}]],
  ['a root that signed itself with SHA-1', 'both', [{ hash: 'sha512' }, { hash: 'sha1' }]],
  ['a signature with SHA-224', 'none', [{ hash: 'sha224' }, {}]],
  ['a signature with RSA-PSS', 'both', [{ hash: 'pss' }, { key: 'rsa' }]],
  ['Ed25519 keys', 'both', [{ key: 'ed25519' }, { key: 'ed25519' }]],
  ['a root with an Ed448 key', 'none', [{}, { key: 'ed448' }]],
  ['a root on the curve secp256k1', 'none', [{}, { key: 'secp256k1' }]],
  ['a root with 768 bits of RSA', 'none', [{}, { key: 'rsa768' }]],
  ['the host as its common name alone', 'client', [{ name: 'm.store.test', extensions: null }, {}]],
  ['the host as its common name beside an address', 'client', [{ ...named(ip('10.0.0.1')), name: 'm.store.test' }, {}]],
  ['a wildcard below one label', 'both', [named(dns('*.store')), {}], 'store-0.store'],
  ['a wildcard in capitals, for a host with a final dot', 'both', [named(dns('*.Store.test')), {}], 'M.store.test.'],
  ['a wildcard for two labels', 'client', [named(dns('*.test')), {}]],
  ['a wildcard for no label', 'client', [named(dns('*.m.store.test')), {}]],
  ['a wildcard for part of a label', 'client', [named(dns('m*.store.test')), {}]],
  ['a wildcard in the second label', 'client', [named(dns('m.*.test')), {}]],
  ['a star alone', 'client', [named(dns('*')), {}], 'store'],
  ['an address as a DNS name', 'client', [named(dns('10.0.0.1')), {}], '10.0.0.1'],
  ['an IPv6 address in another spelling', 'both', [named(ip('fd00::1')), {}], 'FD00:0:0::01'],
  ['a mapped IPv4 address', 'both', [named(ip('::ffff:10.0.0.1')), {}], '10.0.0.1'],
  ['a permitted name', 'both', [{}, authority(constraints([dns('store.test'), ip('10.0.0.0', '255.0.0.0')]))]],
  ['a name that is not permitted', 'none', [{}, {}, authority(constraints([dns('ore.test')]))]],
  ['an excluded name', 'none', [{}, authority(constraints([], [dns('.TEST')])), {}]],
  [
    'a wildcard over an excluded name',
    'none',
    [named(dns('*.store.test')), authority(constraints([], [dns('x.store.test')]))],
  ],
  [
    'an address that is not permitted',
    'none',
    [named(dns('m.store.test'), ip('11.0.0.1')), authority(constraints([ip('10.0.0.0', '255.0.0.0')]))],
  ],
  [
    'a common name outside the constraints',
    'client',
    [{ name: 'a.other', extensions: [] }, authority(constraints([dns('test')]))],
  ],
  ['critical constraints on directory names', 'none', [{}, authority(constraints([], [DIRECTORY]))]],
  [
    'constraints on directory names that are not critical',
    'both',
    [{}, authority(constraints([DIRECTORY], [], false))],
  ],
  ['a required policy', 'both', [leaf(policies('1.2.3')), authority(policies('1.2.3'), policyConstraints(0)), {}]],
  [
    'a required policy missing',
    'none',
    [leaf(policies('1.2.4')), authority(policies('1.2.3'), policyConstraints(0)), {}],
  ],
];
