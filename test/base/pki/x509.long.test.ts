/** Compares the verification of certificates with Go's own. Needs Go 1.26 or later on PATH. */
import { execFileSync, spawnSync } from 'node:child_process';
import { join } from 'node:path';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { Certificate } from '../../../src/base/pki/x509/parse.js';
import type { Role } from '../../../src/base/pki/x509/trust.js';
import { Trust } from '../../../src/base/pki/x509/trust.js';
import { REPO_ROOT } from '../../support/binaries.js';
import type { Chain, Spec } from '../../support/certificate-chains.js';
import * as made from '../../support/certificate-chains.js';

const lacksGo = !(Number(/go1\.(\d+)/.exec(String(spawnSync('go', ['version']).stdout))?.[1]) >= 26);

function byGo(chains: readonly Chain[]): string[] {
  const program = join(REPO_ROOT, 'test', 'testdata', 'x509-judge.go');
  const printed = execFileSync('go', ['run', program], { input: JSON.stringify(chains), encoding: 'utf8' });
  return printed.trim().split('\n');
}

function byKeel({ ca, cert, host }: Chain): string {
  const accepts = (role: Role): boolean => {
    try {
      const presented = [...cert.matchAll(/-\n([^-]+)-/g)].map(
        ([, text]) => new Certificate(Buffer.from(text!, 'base64')),
      );
      return new Trust(ca).verify(presented, role, Date.now()).length > 0;
    } catch {
      return false;
    }
  };
  const asClient = accepts({ usage: 'client' });
  if (accepts({ usage: 'server', host })) return asClient ? 'both' : 'server';
  return asClient ? 'client' : 'none';
}

test.skipIf(lacksGo)("the verdicts in the table of chains are Go's", { timeout: 300_000 }, () => {
  const verdicts = byGo(made.CHAINS.map(([, , specs, host]) => made.makeChain(specs, host)));
  expect(made.CHAINS.map(([what], i) => [what, verdicts[i]])).toEqual(made.CHAINS.map((row) => row.slice(0, 2)));
});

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

const WITH_NAMES = chainOf(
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
const WITH_POLICIES = chainOf(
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

test.skipIf(lacksGo).each([
  ['name constraints, usages and path lengths', WITH_NAMES],
  ['policies', WITH_POLICIES],
])("random chains with %s get Go's verdict", { timeout: 300_000 }, (_, specs) => {
  const chains = fc.sample(specs, { numRuns: 1000, seed: 1, unbiased: true }).map((one) => made.makeChain(one));
  const verdicts = byGo(chains);
  expect(verdicts).toEqual(expect.arrayContaining(['both', 'none']));
  const differing = chains.flatMap((chain, i) =>
    byKeel(chain) === verdicts[i] ? [] : [{ go: verdicts[i], ...chain }],
  );
  expect(differing.slice(0, 2)).toEqual([]);
});
