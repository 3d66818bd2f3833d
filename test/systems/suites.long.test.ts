import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { onPath, REPO_ROOT } from '../support/binaries.js';
import { NPM_ENV } from '../support/npm-env.js';
import { skipFor } from '../support/tiers.js';

const withWine = { timeout: 900_000, ...skipFor(onPath('wine') === undefined && 'no wine on PATH') };

function suite(name: string): void {
  const args = [join(REPO_ROOT, 'scripts', 'suite.mjs'), name];
  const { status, stdout, stderr } = spawnSync(process.execPath, args, { env: NPM_ENV });
  expect(status, `${stdout}${stderr}`).toBe(0);
}

test('the programs and the library work on this system', { timeout: 900_000 }, () => suite('system'));

test("the programs and the library work with Windows' node.exe under Wine", withWine, () => suite('windows'));
