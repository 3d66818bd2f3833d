/** Short runs of the suites that measure members under load. Their verdicts need an idle machine, so only test:all runs them. */
import { spawnSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { toldOfLimit } from '../support/memory/limit-files.js';
import { noNamespace } from '../support/network/loopback-only.js';
import { runSuite } from '../support/programs/run-suite.js';
import { needsSystem } from '../support/vitest/systems.js';
import { needs, skipFor } from '../support/vitest/tiers.js';

const timeout = 900_000;
const onLinux = { timeout, ...needsSystem('linux') };
const [unshare, ...told] = toldOfLimit(256 << 20);
const canMount = spawnSync(unshare, [...told, 'true']).status === 0;
const withLimit = { timeout, ...skipFor(!canMount && 'it needs a mount namespace of its own') };

test('a member that is told of a memory limit stays below it under large values', withLimit, () => {
  const output = runSuite('memory', '--load=large-values', '--members=1', '--minutes=0.25');
  expect(output).toMatch(/min: [1-9]\d* calls/);
});

test('keelctl top ranks the actions of a drawn workload as their CPU time does', onLinux, () => {
  expect(runSuite('top', '--seed=4', '--runs=1')).toContain('pairs are ranked rightly');
});

test.for(['lists', 'writes', 'replays', 'watches'])(
  'a limit on a flood of %s gives another client its latency back',
  onLinux,
  (flood) => {
    expect(runSuite('floods', `--only=${flood}`, '--members=1', '--seconds=2')).toContain(`| ${flood} |`);
  },
);

test('tenants that run away under quotas cost another tenant no write', { timeout }, () => {
  expect(runSuite('tenants', '--minutes=0.2')).toContain('no failed write');
});

test('kube-apiserver works on beside a full quota', {
  timeout,
  ...skipFor(noNamespace()),
  ...needs('kube-apiserver', 'etcd'),
}, () => {
  expect(runSuite('kube-quota')).toContain('creates resumed');
});
