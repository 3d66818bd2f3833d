import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { expect } from 'vitest';
import { REPO_ROOT } from './binaries.js';
import { NPM_ENV } from './npm-env.js';

/** Runs `npm run suite -- NAME ARGS`, which must succeed. @returns what it printed */
export function runSuite(name: string, ...args: string[]): string {
  const command = [join(REPO_ROOT, 'scripts', 'suite.mjs'), name, ...args];
  const { status, stdout, stderr } = spawnSync(process.execPath, command, { env: NPM_ENV, encoding: 'utf8' });
  expect(status, `${stdout}${stderr}`).toBe(0);
  return stdout;
}
