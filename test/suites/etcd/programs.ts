/** Builds etcd's test programs with Go, from the module of one release. */
import { execFileSync } from 'node:child_process';
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { REPO_ROOT } from '../../support/programs/binaries.js';

const MODULE = 'go.etcd.io/etcd/tests/v3';
export const RELEASE = '3.7.4';

export const SUITES = ['common', 'e2e', 'robustness'] as const;
export type Suite = (typeof SUITES)[number];

/**
 * Builds `SUITE/test` in the folder, unless Go finds it up to date. It must run beside `SUITE/`, as it reads `../fixtures`.
 * @throws if Go fails
 */
export function buildSuite(folder: string, suite: Suite): string {
  const go = (...args: string[]): string =>
    execFileSync('go', args, { cwd: folder, encoding: 'utf8', stdio: ['ignore', 'pipe', 'inherit'] });
  // A plain copy would be read-only, as Go's files are.
  const copy = (file: string, to: string): void => writeFileSync(join(folder, to, basename(file)), readFileSync(file));

  for (const name of [suite, 'fixtures']) mkdirSync(join(folder, name), { recursive: true });
  writeFileSync(join(folder, 'go.mod'), `module tests\n\ngo 1.26\n\nrequire ${MODULE} v${RELEASE}\n`);
  const source: string = JSON.parse(go('mod', 'download', '-json', `${MODULE}@v${RELEASE}`)).Dir;
  for (const name of readdirSync(join(source, 'fixtures'))) copy(join(source, 'fixtures', name), 'fixtures');
  if (suite === 'robustness') {
    copy(join(source, suite, 'main_test.go'), suite);
    copy(join(REPO_ROOT, 'test', 'suites', 'etcd', 'failpoints_test.go'), suite);
  }
  const program = join(folder, suite, 'test');
  const target = suite === 'robustness' ? `./${suite}` : `${MODULE}/${suite}`;
  go('test', '-c', '-mod=mod', '-buildvcs=false', '-vet=off', '-tags=e2e', '-o', program, target);
  return program;
}
