import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { RULES } from '../../src/sim/history/rules.js';
import { REPO_ROOT } from '../support/programs/binaries.js';

test('src/sim/README.md explains every rule that a failing run can name', () => {
  const page = readFileSync(join(REPO_ROOT, 'src/sim/README.md'), 'utf8');
  const firstCells = page.match(/^\| `.*? \|/gm)!.join();
  expect(RULES.filter((rule) => !firstCells.includes(`\`${rule}\``))).toEqual([]);
});
