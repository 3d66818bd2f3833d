/**
 * `npm test`: installs and builds what is missing, then runs vitest; further arguments go to vitest.
 * Runs the quick tests, or every test of the files that are named; test/README.md describes the tiers.
 *   --extended the slow tests and those with outside programs (npm run test:extended)
 *   --all      both, and *.long.test.ts (npm run test:all)
 *   --quick    the quick tests alone, also of files that are named
 *   --strict   fails on a skipped test that .ci/expected-skips does not list
 *   --rewrite  scripted tests write their actual output into test/testdata (npm run test:rewrite); read the diff
 * The last line is `N passed, N failed, N skipped`.
 */
import { spawn } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { constants, tmpdir } from 'node:os';
import { join } from 'node:path';
import { ensureBuilt, ensureInstalled, root, say } from './ensure.mjs';

const args = process.argv.slice(2);
const env = { ...process.env };
const isStrict = take('--strict');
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
// With Node's compile cache, Keel's programs start a third faster. test:all and test:package start them as users do.
if (tier !== undefined) env.NODE_COMPILE_CACHE = join(folder, 'compile-cache');
const options = [`--reporter=${join(root, 'scripts', 'summary-reporter.mjs')}`];
if (tier !== undefined) options.push(`--tagsFilter=${tier === 'quick' ? '!' : ''}extended`);
say('running the tests (vitest) ...');
const vitest = spawn(
  process.execPath,
  [join(root, 'node_modules', 'vitest', 'vitest.mjs'), 'run', ...options, ...args],
  { cwd: root, env, stdio: 'inherit' },
);
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) {
  // In a terminal vitest gets the signal itself. This listener keeps us alive until vitest has cleaned up.
  process.on(signal, () => process.stdin.isTTY || vitest.kill(signal));
}
vitest.on('error', (error) => end(1, error.message));
vitest.on('exit', (status, signal) => end(status ?? 128 + constants.signals[signal]));

function end(status, problem) {
  let summary;
  try {
    summary = JSON.parse(readFileSync(env.KEEL_TEST_SUMMARY, 'utf8'));
  } catch {
    say(problem ?? `vitest ended with status ${status} and no result`);
  }
  rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
  const isGood = summary !== undefined && report(summary);
  process.exitCode = status !== 0 ? status : isGood ? 0 : 1;
}

/** Prints each skipped test and the counts. @returns whether the run is good */
function report({ passed, failed, skipped }) {
  const listed = isStrict ? readFileSync(join(root, '.ci', 'expected-skips'), 'utf8').split('\n') : [];
  const expected = listed.filter((line) => line !== '' && !line.startsWith('#'));
  const unexpected = isStrict ? skipped.filter((line) => !expected.some((text) => line.includes(text))) : [];
  // A filter by name skips all the other tests.
  const isFiltered = args.some((arg) => /^(-t|--testNamePattern)\b/.test(arg));
  for (const line of isFiltered ? [] : skipped) {
    process.stdout.write(`${unexpected.includes(line) ? 'UNEXPECTED SKIP' : 'skipped'}: ${line}\n`);
  }
  if (unexpected.length > 0) say('install what these tests need, or list their reason in .ci/expected-skips');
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
