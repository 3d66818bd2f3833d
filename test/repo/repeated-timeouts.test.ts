// @module-tag extended
import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { testFolder } from '../deploy/registry.js';
import { REPO_ROOT } from '../support/programs/binaries.js';

/** Runs `npm test` as CI does, on a file that passes and on one whose runs throw these errors in turn. */
function runWith(errors: string[]) {
  const root = testFolder();
  writeFileSync(join(root, 'good.test.mjs'), `test('good', () => {});`);
  writeFileSync(join(root, 'errors.json'), JSON.stringify(errors));
  writeFileSync(
    join(root, 'bad.test.mjs'),
    `import { readFileSync, writeFileSync } from 'node:fs';
    test('bad', () => {
      const file = new URL('errors.json', import.meta.url);
      const [error, ...later] = JSON.parse(readFileSync(file));
      writeFileSync(file, JSON.stringify(later));
      if (error) throw new Error(error);
    });`,
  );
  const args = [join(REPO_ROOT, 'scripts/test.mjs'), '--repeat-timeouts', `--root=${root}`, '--globals=true', '.test.'];
  const env = Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith('VITEST')));
  const { status, stdout } = spawnSync(process.execPath, args, { env, encoding: 'utf8' });
  return { status, lines: stdout.match(/^(REPEATED: |failed: |\d+ passed, ).*/gm) };
}

test('CI runs a file again after a timeout, and says so', () => {
  expect(runWith(['timed out'])).toEqual({
    status: 0,
    lines: ['REPEATED: bad.test.mjs > bad: timed out', '2 passed, 0 failed, 0 skipped'],
  });
});

test('CI fails at the second timeout of a file', () => {
  expect(runWith(['timed out', 'timed out']).status).toBe(1);
});

test('CI fails at a wrong result, even if its report quotes a timeout', () => {
  expect(runWith(['a write was lost\nput k: timed out'])).toEqual({
    status: 1,
    lines: ['failed: bad.test.mjs > bad: a write was lost', '1 passed, 1 failed, 0 skipped'],
  });
});
