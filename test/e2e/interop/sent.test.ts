/** The judge of what is sent. `KEEL_TEST_JUDGED=keel-previous` judges that release instead of this build. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, test } from 'vitest';
import { REPO_ROOT } from '../../support/programs/binaries.js';
import type { Sent } from '../../support/sent/judge.js';
import { differences, faultsOf, record } from '../../support/sent/judge.js';
import type { Kind } from '../../support/servers/cluster/options.js';
import { Authority } from '../../support/tls/certificates.js';
import { needs } from '../../support/vitest/tiers.js';

const LISTED = readFileSync(join(REPO_ROOT, 'test', 'testdata', 'differences', 'sent.txt'), 'utf8')
  .split('\n')
  .filter((line) => line !== '' && !line.startsWith('#'))
  .map((line) => new RegExp(`^${line}$`));

describe('for each kind of call, with and without TLS, alone and beside 500 watchers', needs('etcd-3.7'), () => {
  let etcd: Sent;
  let keel: Sent;
  beforeAll(async () => {
    const authority = Authority.make();
    const judged = (process.env.KEEL_TEST_JUDGED ?? 'keel') as Kind;
    try {
      [etcd, keel] = await Promise.all([record('etcd-3.7', authority), record(judged, authority)]);
    } finally {
      authority.remove();
    }
  }, 300_000);

  test('etcd keeps the rules on frames and chunks', () => {
    expect(faultsOf(etcd)).toEqual([]);
  });

  test('Keel keeps the rules on frames and chunks', () => {
    expect(faultsOf(keel)).toEqual([]);
  });

  test("Keel's headers and trailers are etcd's, except for the listed differences", () => {
    const found = differences(etcd, keel);
    expect(found.filter((line) => !LISTED.some((pattern) => pattern.test(line)))).toEqual([]);
  });
});
