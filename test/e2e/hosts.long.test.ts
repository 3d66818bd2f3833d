import { spawnSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { hostsMissing } from '../suites/hosts/trial.js';
import { REPO_ROOT } from '../support/programs/binaries.js';
import { skipFor } from '../support/vitest/tiers.js';

const reason = hostsMissing();
if (reason) console.warn(`SKIPPED test hosts: ${reason}`);

// A part of `npm run suite -- hosts`, without etcd and so without a verdict on speed.
test.each(['leader-vanishes-in-snapshot', 'leader-disk', 'thin-snapshot', 'long-line', 'silent-names'])(
  'on test hosts, writes continue, members catch up and no write or lease is lost: %s',
  { ...skipFor(reason), timeout: 400_000 },
  (fault) => {
    const args = ['scripts/suite.mjs', 'hosts', '--only', fault];
    const { status, stdout, stderr } = spawnSync(process.execPath, args, { cwd: REPO_ROOT, encoding: 'utf8' });
    expect(status, stdout + stderr).toBe(0);
    expect(stdout).toMatch(new RegExp(`^\\| \`${fault}\`.* \\| 0 of [1-9]\\d* \\|.*\\| ok \\|$`, 'm'));
  },
);
