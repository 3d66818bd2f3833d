// @ts-check
/**
 * The last step of the gate: fails unless the test of every promise in test/promises/ has passed in this run.
 * Its argument is the file to which the runs of the tests have added their passed tests (KEEL_TEST_PASSED).
 */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { root, say } from './ensure.mjs';

const DIRECTORY = join(root, 'test', 'promises');

/** A row of a table has the promise, its page, the test's file in backticks, and a part of the test's title. */
const ROW = /^\| (?<promise>.*?) \| .*? \| `(?<file>test\/[^`]+)` \| (?<title>.+) \|$/;

const passed = readFileSync(process.argv[2] ?? '', 'utf8').split('\n');

/** @param {string} row @returns {string | undefined} why the row's promise is not kept by a test */
function problemOf(row) {
  const { promise, file, title } = ROW.exec(row)?.groups ?? {};
  if (title === undefined) return `this row does not name a test's file and title: ${row}`;
  const hasPassed = passed.some((line) => line.startsWith(`${file} > `) && line.includes(title));
  return hasPassed ? undefined : `no test "${title}" of ${file} has passed for the promise "${promise}"`;
}

const rows = readdirSync(DIRECTORY)
  .flatMap((name) => readFileSync(join(DIRECTORY, name), 'utf8').split('\n'))
  .filter((line) => line.startsWith('| ') && !line.startsWith('| promise |'));
const problems = rows.map(problemOf).filter((problem) => problem !== undefined);
for (const problem of problems) say(problem);
if (problems.length > 0) say('correct the row in test/promises/, or add the file of an extended test to .ci/tests');
else say(`each of the ${rows.length} rows in test/promises/ has a test that has passed`);
process.exitCode = problems.length > 0 ? 1 : 0;
