import { expect, test } from 'vitest';
import { readOutcomes } from '../../suites/etcd/outcomes.js';

const summary = (log: string): string[] =>
  readOutcomes(log).map(({ name, result, reason }) => `${name} ${result}${reason ? ', known' : ''}`);

test('the etcd suite counts subtests, and a parent only if it fails by itself', () => {
  const log = `=== RUN   TestA
=== RUN   TestA/one
=== RUN   TestA/two
--- FAIL: TestA (1.00s)
    --- PASS: TestA/one (0.50s)
    --- FAIL: TestA/two (0.50s)
=== RUN   TestB
=== RUN   TestB/one
--- FAIL: TestB (1.00s)
    --- SKIP: TestB/one (0.00s)
`;
  expect(summary(log)).toEqual(['TestA/one passed', 'TestA/two failed', 'TestB failed', 'TestB/one skipped']);
});

test('the etcd suite takes a test that never ended as failed', () => {
  expect(summary('=== RUN   TestA\n=== RUN   TestA/one\npanic: test timed out\n')).toEqual(['TestA/one failed']);
});

test('the etcd suite excuses a known failure only if its output shows the known cause', () => {
  const log = `=== RUN   TestAuthority/tcp
    (*e2eCluster).AssertAuthority
=== RUN   TestAuthority/unix
    could not start etcd
--- FAIL: TestAuthority/tcp (5.00s)
--- FAIL: TestAuthority/unix (1.00s)
`;
  expect(summary(log)).toEqual(['TestAuthority/tcp failed, known', 'TestAuthority/unix failed']);
});
