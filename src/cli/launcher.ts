/**
 * The file that users start as keel.js, keelctl.js or keelutl.js (scripts/bundle.mjs). It runs the program beside it, such as
 * keel-main.js. An old Node cannot parse or link that program, so this file must run on Node 12, which has no top-level await.
 *
 * Many commands work on Node 18, so none is refused here. A program that fails on such a Node says which Node it needs.
 */
import { nodeProblem } from '../base/release/node-version.js';

/** Node's exit status for a top-level await that never ends. */
const UNFINISHED = 13;

const problem = nodeProblem();
/** A program that has reported its own error may have failed for another reason, such as a wrong password. */
let label = 'Note';
if (problem !== null) {
  process.on('exit', (status) => {
    if (status !== 0) process.stderr.write(`${label}: ${problem}\n`);
  });
}

let hasFinished = false;
process.on('beforeExit', () => {
  if (hasFinished || process.exitCode !== undefined) return;
  process.stderr.write('Error: the program ended before its work was done\n');
  process.exitCode = UNFINISHED;
});

import(import.meta.url.replace(/\.js$/, '-main.js')).then(
  () => {
    hasFinished = true;
  },
  (err) => {
    label = 'Error';
    if (problem !== null) process.exit(1);
    // Outside of the promise it ends the process, whatever --unhandled-rejections says.
    process.nextTick(() => {
      throw err;
    });
  },
);
