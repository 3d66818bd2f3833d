import { spawnSync } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { REPO_ROOT } from '../support/programs/binaries.js';

function suite(...args: string[]) {
  return spawnSync(process.execPath, [join(REPO_ROOT, 'scripts', 'suite.mjs'), ...args], { encoding: 'utf8' });
}

test('npm run suite lists each suite with a sentence about it', () => {
  const { status, stdout } = suite();
  const listed = [...stdout.matchAll(/^ {2}(\S+) +\w.*\.$/gm)].map(([, name]) => `${name}-main.ts`);
  const files = readdirSync(join(REPO_ROOT, 'test', 'suites')).filter((file) => file.endsWith('-main.ts'));
  expect(status).toBe(0);
  expect(listed).toContain('faults-main.ts');
  expect(listed.sort()).toEqual(files.sort());
});

test.each(['kil', '--seed', 'hosts/trial'])('npm run suite refuses the name %s, and names the suites', (name) => {
  const { status, stderr } = suite(name);
  expect(status).toBe(2);
  expect(stderr).toContain(`There is no suite "${name}".`);
  expect(stderr).toContain('faults, ');
});
