/**
 * `npm test`: installs and builds what is missing, then runs vitest; further arguments go to vitest.
 * Runs the quick tests, or every test of the files that are named; test/README.md describes the tiers.
 *   --extended the slow tests and those with outside programs (npm run test:extended)
 *   --all      both, and *.long.test.ts (npm run test:all)
 *   --quick    the quick tests alone, also of files that are named
 *   --strict   fails on a skipped test that .ci/expected-skips does not list
 *   --repeat-timeouts  runs a file once more, alone, if a test that needs an outside program has timed out, and says so
 *   --rewrite  scripted tests write their actual output into test/testdata (npm run test:rewrite); read the diff
 * A process that outlives the tests is killed, and counts as a failure. The last line is `N passed, N failed, N skipped`.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { constants, tmpdir } from 'node:os';
import { join } from 'node:path';
import { ensureBuilt, ensureInstalled, root, say } from './ensure.mjs';
import { killLeftBehind, MARKED } from './left-behind.mjs';

/** If more files than these time out, a busy moment of the machine does not explain it. */
const REPEATED_FILES_MAX = 4;

const args = process.argv.slice(2);
const env = { ...process.env, ...MARKED };
const isStrict = take('--strict');
const repeatsTimeouts = take('--repeat-timeouts');
if (take('--all')) env.KEEL_TEST_ALL = '1';
if (take('--rewrite')) env.KEEL_TEST_REWRITE = '1';
const tier = chooseTier();
if (tier === undefined) delete env.KEEL_TEST_TIER;
else env.KEEL_TEST_TIER = tier;
// No colours in a file or a pipe, where programs read the summary.
if (!process.stdout.isTTY && env.FORCE_COLOR === undefined) env.NO_COLOR = '1';

if (args.length === 0) {
  const duration = { quick: '2 to 6 minutes', extended: '20 to 40 minutes' }[tier] ?? 'one to two hours';
  say(`the tests take ${duration} on two free cores`);
}
await ensureInstalled();
await ensureBuilt();
env.KEEL_TEST_SHIPPED = '1';
// Node would read these at every start, for a tenth of a second in each of thousands of processes. Only npm needs them.
env.KEEL_TEST_NPM_CA_CERTS ??= env.NODE_EXTRA_CA_CERTS;
delete env.NODE_EXTRA_CA_CERTS;

const folder = mkdtempSync(join(tmpdir(), 'keel-test-'));
env.KEEL_TEST_SUMMARY = join(folder, 'summary.json');
// With Node's compile cache, Keel's programs start a third faster. test:all and the suite `package` start them as users do.
if (tier !== undefined) env.NODE_COMPILE_CACHE = join(folder, 'compile-cache');
const options = [`--reporter=${join(root, 'scripts', 'summary-reporter.mjs')}`];
if (tier !== undefined) options.push(`--tagsFilter=${tier === 'quick' ? '!' : ''}extended`);
let vitest;
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) {
  // In a terminal vitest gets the signal itself. This listener keeps us alive until vitest has cleaned up.
  process.on(signal, () => process.stdin.isTTY || vitest.kill(signal));
}
try {
  say('running the tests (vitest) ...');
  const first = await runVitest(args);
  const { status, summary } = repeatsTimeouts ? await repeatTimeouts(first) : first;
  const leftBehind = await killLeftBehind();
  const isGood = summary !== undefined && report(summary, leftBehind);
  process.exitCode = status !== 0 ? status : isGood ? 0 : 1;
} finally {
  rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
}

/** @returns vitest's exit status, and the summary if it has written one */
async function runVitest(more) {
  rmSync(env.KEEL_TEST_SUMMARY, { force: true });
  const program = join(root, 'node_modules', 'vitest', 'vitest.mjs');
  vitest = spawn(process.execPath, [program, 'run', ...options, ...more], { cwd: root, env, stdio: 'inherit' });
  const [code, signal] = await once(vitest, 'exit');
  const status = code ?? 128 + constants.signals[signal];
  try {
    return { status, summary: JSON.parse(readFileSync(env.KEEL_TEST_SUMMARY, 'utf8')) };
  } catch {
    say(`vitest ended with status ${status} and no result`);
    return { status };
  }
}

/**
 * A timeout is how a bug of liveness looks, so no failure of Keel's own tests is excused. Only a file's first failure must
 * be a timeout, because later tests often build on the one that has timed out.
 */
function mayRepeat({ failed }) {
  return failed[0].isTimeout && failed.every(({ needsOutsideProgram }) => needsOutsideProgram);
}

async function repeatTimeouts(run) {
  if (run.status !== 1 || run.summary?.errors !== 0) return run;
  const failing = run.summary.files.filter(({ failed }) => failed.length > 0);
  if (failing.length === 0 || failing.length > REPEATED_FILES_MAX || !failing.every(mayRepeat)) return run;

  say('running the files that timed out once more, one at a time ...');
  const flags = args.filter((arg) => arg.startsWith('--') && arg.includes('='));
  const second = await runVitest([...flags, '--maxWorkers=1', ...failing.map(({ file }) => file)]);
  for (const { line } of failing.flatMap(({ failed }) => failed)) process.stdout.write(`REPEATED: ${line}\n`);
  second.summary?.files.push(...run.summary.files.filter((file) => !failing.includes(file)));
  return second;
}

/** Prints each skipped test, each failed one, and the counts. @returns whether the run is good */
function report({ errors, files }, leftBehind) {
  const passed = files.reduce((sum, file) => sum + file.passed.length, 0);
  const skipped = files.flatMap((file) => file.skipped);
  const failures = [
    ...files.flatMap((file) => file.failed),
    ...leftBehind.map((command) => ({ line: `a test has left this process behind: ${command}` })),
  ];
  const failed = errors + failures.length;
  const listed = isStrict ? readFileSync(join(root, '.ci', 'expected-skips'), 'utf8').split('\n') : [];
  const expected = listed.filter((line) => line !== '' && !line.startsWith('#'));
  const unexpected = isStrict ? skipped.filter((line) => !expected.some((text) => line.includes(text))) : [];
  // A filter by name skips all the other tests.
  const isFiltered = args.some((arg) => /^(-t|--testNamePattern)\b/.test(arg));
  for (const line of isFiltered ? [] : skipped) {
    process.stdout.write(`${unexpected.includes(line) ? 'UNEXPECTED SKIP' : 'skipped'}: ${line}\n`);
  }
  if (unexpected.length > 0) say('install what these tests need, or list their reason in .ci/expected-skips');
  for (const { line } of failures) process.stdout.write(`failed: ${line}\n`);
  process.stdout.write(`${passed} passed, ${failed} failed, ${skipped.length} skipped\n`);
  return failed === 0 && unexpected.length === 0;
}

/** @returns undefined for no choice by tier */
function chooseTier() {
  if (take('--extended')) return 'extended';
  if (take('--quick')) return 'quick';
  const namesFiles = args.some((arg) => !arg.startsWith('-'));
  return namesFiles || env.KEEL_TEST_ALL === '1' || env.KEEL_TEST_REWRITE === '1' ? undefined : 'quick';
}

function take(flag) {
  const at = args.indexOf(flag);
  if (at < 0) return false;
  args.splice(at, 1);
  return true;
}
