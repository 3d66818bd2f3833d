// @module-tag extended
import { spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { testFolder } from '../deploy/registry.js';
import { REPO_ROOT } from '../support/programs/binaries.js';
import { isRunning } from '../support/programs/is-running.js';
import { needsSystem } from '../support/vitest/systems.js';
import { needs } from '../support/vitest/tiers.js';

const OUTSIDE = JSON.stringify({ meta: needs('bash').meta });

/** Runs `npm test` as CI does, on a file that passes and on one with this source, in which `fail` throws these errors in turn. */
function runWith(source: string, errors: string[]) {
  const root = testFolder();
  writeFileSync(join(root, 'good.test.mjs'), `test('good', () => {});`);
  writeFileSync(join(root, 'errors.json'), JSON.stringify(errors));
  writeFileSync(
    join(root, 'bad.test.mjs'),
    `import { readFileSync, writeFileSync } from 'node:fs';
    function fail() {
      const file = new URL('errors.json', import.meta.url);
      const [error, ...later] = JSON.parse(readFileSync(file));
      writeFileSync(file, JSON.stringify(later));
      if (error) throw new Error(error);
    }
    ${source}`,
  );
  const args = [join(REPO_ROOT, 'scripts/test.mjs'), '--repeat-timeouts', `--root=${root}`, '--globals=true', '.test.'];
  const env = Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith('VITEST')));
  const { status, stdout } = spawnSync(process.execPath, args, { env, encoding: 'utf8' });
  return { status, lines: stdout.match(/^(REPEATED: |failed: |\d+ passed, ).*/gm) };
}

const WITH_PROGRAM = `test('bad', ${OUTSIDE}, fail);`;

test.each([
  ['a test', WITH_PROGRAM, 'bad.test.mjs > bad'],
  ['a test in a suite', `describe('suite', ${OUTSIDE}, () => test('bad', fail));`, 'bad.test.mjs > suite > bad'],
  ['the setup of a test', `beforeAll(fail); test('bad', ${OUTSIDE}, () => {});`, 'bad.test.mjs'],
])('CI runs a file again, and says so, after a timeout of %s that needs an outside program', (_, source, name) => {
  expect(runWith(source, ['timed out'])).toEqual({
    status: 0,
    lines: [`REPEATED: ${name}: timed out`, '2 passed, 0 failed, 0 skipped'],
  });
});

test.each([
  ['alone', `test('own', fail);`, ['timed out']],
  ['in its setup', `beforeAll(fail); test('own', () => {}); test('other', ${OUTSIDE}, () => {});`, ['timed out']],
  ['after a test with an outside program', `${WITH_PROGRAM} test('own', fail);`, ['timed out', 'timed out']],
])("CI fails when one of Keel's own tests times out %s", (_, source, errors) => {
  const { status, lines } = runWith(source, errors);
  expect(status).toBe(1);
  expect(lines).toContainEqual(expect.stringMatching(/^failed: .*timed out$/));
});

test('CI fails at the second timeout of a file', () => {
  expect(runWith(WITH_PROGRAM, ['timed out', 'timed out']).status).toBe(1);
});

test('CI fails at a wrong result, even if its report quotes a timeout', () => {
  expect(runWith(WITH_PROGRAM, ['a write was lost\nput k: timed out'])).toEqual({
    status: 1,
    lines: ['failed: bad.test.mjs > bad: a write was lost', '1 passed, 1 failed, 0 skipped'],
  });
});

test('a run fails if a test leaves a process behind, and kills that process', needsSystem('linux'), () => {
  const file = join(testFolder(), 'pid');
  const source = `import { spawn } from 'node:child_process';
    test('leaks', () => {
      const child = spawn('sleep', ['600'], { detached: true, stdio: 'ignore' });
      child.unref();
      writeFileSync(${JSON.stringify(file)}, String(child.pid));
    });`;
  expect(runWith(source, [])).toEqual({
    status: 1,
    lines: ['failed: a test has left this process behind: sleep 600', '2 passed, 1 failed, 0 skipped'],
  });
  expect(isRunning(Number(readFileSync(file, 'utf8')))).toBe(false);
});
