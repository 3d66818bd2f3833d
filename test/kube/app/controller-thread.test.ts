// @module-tag extended

import { spawnSync } from 'node:child_process';
import { pathToFileURL } from 'node:url';
import { expect, test } from 'vitest';
import { KEEL_PROGRAM, missing } from '../../support/programs/binaries.js';
import { skipFor } from '../../support/vitest/tiers.js';

const MODULE = new URL('../kube/app/controller-thread.js', pathToFileURL(KEEL_PROGRAM));

/** Runs a thread of this program in a process of its own, and stops it after the line `ready`. */
function run(program: string, afterStart = '') {
  const script = `
    import { startControllerThread } from ${JSON.stringify(MODULE)};
    const thread = startControllerThread({
      program: new URL('data:text/javascript,' + encodeURIComponent(${JSON.stringify(program)})),
      job: {},
      serve() {},
      log: { info: (text) => text === 'ready' && thread.stop().then(() => console.log('stopped')) },
    });
    ${afterStart}`;
  return spawnSync(process.execPath, ['--input-type=module', '-e', script], { encoding: 'utf8', timeout: 60_000 });
}

test('an uncaught error in the controller thread ends the process', skipFor(missing('keel')), () => {
  const { status, stderr } = run("setTimeout(() => { throw new TypeError('a controller failed'); }, 20);");
  expect(stderr).toMatch(/TypeError.*: a controller failed/);
  expect(status).toBe(1);
  const left = run('process.exit(3);');
  expect(left.stderr).toContain('the thread of the controllers ended with 3');
  expect(left.status).toBe(1);
});

test('the error of the controller thread is shown although the main thread was busy', skipFor(missing('keel')), () => {
  // The main thread is blocked until the other has ended, so that it learns of the error and of the end at once.
  const { status, stderr } = run(
    "throw new TypeError('a controller failed');",
    'Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1000);',
  );
  expect(stderr).toMatch(/TypeError.*: a controller failed/);
  expect(status).toBe(1);
});

test('the controller thread stops on request without an error', skipFor(missing('keel')), () => {
  const program = `
    import { parentPort } from 'node:worker_threads';
    parentPort.once('message', () => process.exit());
    parentPort.postMessage({ level: 'info', text: 'ready' });`;
  expect(run(program)).toMatchObject({ status: 0, stdout: 'stopped\n', stderr: '' });
});
