/** Compares the verification of certificates with Go's own. Needs Go 1.26 or later on PATH. */

import { execFileSync, spawnSync } from 'node:child_process';
import { join } from 'node:path';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { Certificate } from '../../../src/base/pki/x509/parse.js';
import type { Role } from '../../../src/base/pki/x509/trust.js';
import { Trust } from '../../../src/base/pki/x509/trust.js';
import { REPO_ROOT } from '../../support/programs/binaries.js';
import type { Chain } from '../../support/tls/certificate-chains.js';
import * as made from '../../support/tls/certificate-chains.js';
import { WITH_NAMES, WITH_POLICIES } from '../../support/tls/random-chains.js';
import { skipFor } from '../../support/vitest/tiers.js';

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

test("the verdicts in the table of chains are Go's", {
  ...skipFor(lacksGo && 'it needs Go 1.26'),
  timeout: 300_000,
}, () => {
  const verdicts = byGo(made.CHAINS.map(([, , specs, host]) => made.makeChain(specs, host)));
  expect(made.CHAINS.map(([what], i) => [what, verdicts[i]])).toEqual(made.CHAINS.map((row) => row.slice(0, 2)));
});

test.each([
  ['name constraints, usages and path lengths', WITH_NAMES],
  ['policies', WITH_POLICIES],
])(
  "random chains with %s get Go's verdict",
  { ...skipFor(lacksGo && 'it needs Go 1.26'), timeout: 300_000 },
  (_, specs) => {
    const chains = fc.sample(specs, { numRuns: 1000, seed: 1, unbiased: true }).map((one) => made.makeChain(one));
    const verdicts = byGo(chains);
    expect(verdicts).toEqual(expect.arrayContaining(['both', 'none']));
    const differing = chains.flatMap((chain, i) =>
      byKeel(chain) === verdicts[i] ? [] : [{ go: verdicts[i], ...chain }],
    );
    expect(differing.slice(0, 2)).toEqual([]);
  },
);
