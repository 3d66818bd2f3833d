import { spawnSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { REPO_ROOT } from '../support/programs/binaries.js';
import { NPM_ENV } from '../support/programs/npm-env.js';

const mutate = (...args: string[]) =>
  spawnSync(process.execPath, ['scripts/mutate.mjs', ...args], { cwd: REPO_ROOT, env: NPM_ENV, encoding: 'utf8' });

const SAMPLE = ['src/store/lease/lessor.ts', '--sample', '6', '--seed', '1', '--jobs', '1'];

test('mutation testing tries exactly its sample, and the tests of the folder find mutants', {
  timeout: 600_000,
}, () => {
  const { stdout, status } = mutate(...SAMPLE);
  expect(stdout).toMatch(/^src\/store\/lease\/lessor.ts: [1-6] of 6 mutants found/m);
  expect(status).toBe(0);
});

test('mutation testing lists the mutants that no test finds', { timeout: 600_000 }, () => {
  const { stdout } = mutate(...SAMPLE, '--tests', 'test/store/raft/quorum.test.ts');
  expect(stdout.match(/^src\/store\/lease\/lessor.ts:\d+:\d+ survived\n {2}- .+\n {2}\+ .+$/gm)).toHaveLength(6);
  expect(stdout).toContain('0 of 6 mutants found (0 %)');
});

test('mutation testing finds a changed constant, which is computed before any test begins', {
  timeout: 600_000,
}, () => {
  const { stdout } = mutate('src/store/storage/backend/bucket.ts', '--tests', 'test/store/storage/backend/row.test.ts');
  expect(stdout).toMatch(/bucket.ts: [1-9]\d* of \d+ mutants found/);
});

test.each([
  [['src/nowhere'], 'src/nowhere does not exist'],
  [['test/store'], 'name paths below src/'],
  [['src/store/lease', '--sample', '0'], '--sample takes a whole number above 0'],
])('mutation testing refuses the arguments %j', (args, error) => {
  const { stderr, status } = mutate(...args);
  expect(stderr).toContain(error);
  expect(status).toBe(2);
});
