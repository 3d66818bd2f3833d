/** Generators of certificate chains, for comparisons with Go's verifier. */
import fc from 'fast-check';
import type { Spec } from './certificate-chains.js';
import * as made from './certificate-chains.js';

const { dns, email, ip, uri } = made;
const some = <T>(...values: T[]) => fc.subarray(values, { minLength: 1, maxLength: 2 });
const rarely = (extension: fc.Arbitrary<Buffer>, oneIn: number) =>
  fc.tuple(fc.nat(oneIn - 1), extension).map(([n, value]) => (n === 0 ? [value] : []));
const DOMAINS = ['test', 'store.test', '.store.test', 'M.store.test', 'x.store.test', 'other', ''];
const base = some(
  ...[dns, email, uri].flatMap((kind) => DOMAINS.map(kind)),
  ...[email('a@store.test'), ip('10.0.0.0', '255.0.0.0'), ip('fd00::', 'ff00::')],
);
const name = some(
  ...['*.store.test', 'store.test', 'a.other', 'a..test', 'a.test.'].map(dns),
  ...[email('a@store.test'), email('b@X.store.test'), uri('spiffe://store.test/a'), uri('urn:a'), uri('a://10.0.0.1')],
  ...[ip('10.0.0.1'), ip('11.0.0.1'), ip('fd00::1')],
);
const usage = some(made.SERVER, made.CLIENT, made.ANY).map((ids) => made.usages(...ids));
const policy = some('1.2.3', '1.2.4', '2.5.29.32.0').map((ids) => made.policies(...ids));
const spec = (...parts: fc.Arbitrary<Buffer[]>[]): fc.Arbitrary<Spec> =>
  fc
    .tuple(fc.constantFrom({}, {}, { name: 'same' }), ...parts)
    .map(([subject, ...extensions]) => ({ ...subject, extensions: extensions.flat() }));
const chainOf = (leaf: fc.Arbitrary<Spec>, authority: fc.Arbitrary<Spec>) =>
  fc.tuple(leaf, fc.array(authority, { minLength: 1, maxLength: 4 })).map((specs) => specs.flat());

export const WITH_NAMES = chainOf(
  spec(
    name.map((list) => [made.names(dns('m.store.test'), ...list)]),
    rarely(usage, 3),
  ),
  spec(
    fc.constantFrom(undefined, undefined, 1, 2).map((length) => [made.ca(length)]),
    rarely(usage, 6),
    rarely(
      name.map((list) => made.names(...list)),
      6,
    ),
    rarely(
      fc.oneof(
        base.map((list) => made.constraints(list)),
        base.map((list) => made.constraints([], list)),
      ),
      2,
    ),
  ),
);
export const WITH_POLICIES = chainOf(
  spec(fc.constant([made.names(dns('m.store.test'))]), rarely(policy, 1)),
  spec(
    policy.map((one) => [made.ca(), one]),
    rarely(
      fc.tuple(fc.nat(3), fc.nat(2)).map(([a, b]) => made.policyConstraints(a, b)),
      2,
    ),
    rarely(fc.constantFrom(made.mapping('1.2.3', '1.2.4'), made.mapping('1.2.4', '1.2.3')), 3),
    rarely(fc.nat(2).map(made.inhibitAny), 3),
  ),
);

const ORGANIZATION = '2.5.4.10';
const USER_UID = '1.3.6.1.4.1.57683.2';
/** Ways in which any certificate can differ from the usual one. Go accepts some of them. Node does not show Go one with SHA-224. */
const ODD: Spec[] = [
  ...(['rsa', 'ed25519'] as const).map((key) => ({ key })),
  ...(['sha1', 'sha512'] as const).map((hash) => ({ hash })),
  ...[{ validity: [-2, -1] as const }, { validity: [1, 2] as const }, { isForged: true }, { name: 'same' }],
  ...[null, [], [made.notCa], [made.ca(0)], [made.keyUsage(0x04)]].map((extensions) => ({ extensions })),
  ...[made.UNKNOWN, made.keyUsage(0x80), ...[made.SERVER, made.CLIENT, made.ANY].map((id) => made.usages(id))].map(
    (one) => ({ extensions: [made.ca(), one] }),
  ),
];
const odd = (...more: Spec[]): fc.Arbitrary<Spec> =>
  fc.oneof(fc.constant([]), some(...ODD, ...more)).map((list) => Object.assign({}, ...list));
const user = fc.subarray<readonly [string, string]>(
  [
    [ORGANIZATION, 'system:masters'],
    [ORGANIZATION, 'a, b+\u00e9'],
    ['2.5.4.3', 'second'],
    [USER_UID, '1'],
    [USER_UID, '2'],
    [USER_UID, ''],
  ],
  { maxLength: 2 },
);

/** Chains with odd keys, signatures, times, usages and subjects. */
export const WITH_FAULTS: fc.Arbitrary<Spec[]> = fc
  .tuple(odd({ name: '' }), user, fc.array(odd({ isRenewed: true }), { maxLength: 2 }), odd())
  .map(([leaf, attributes, intermediates, root]) => [{ ...leaf, attributes }, ...intermediates, root]);
