/** `npm run suite -- etcd`: etcd's own end-to-end and robustness tests on `keel server`, see test/suites/README.md. */
import { execFileSync, spawnSync } from 'node:child_process';
import { closeSync, mkdirSync, mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { homedir, tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { findProgram, KEEL_PROGRAM, missingProgram, onPath } from '../support/programs/binaries.js';
import { whyLeftOut } from './etcd/left-out.js';
import type { Outcome } from './etcd/outcomes.js';
import { outcomeOf, readOutcomes } from './etcd/outcomes.js';
import type { Suite } from './etcd/programs.js';
import { buildSuite, RELEASE, SUITES } from './etcd/programs.js';
import { reportKnown } from './known-failures.js';
import { suiteArgs } from './suite-args.js';

const CACHE = join(homedir(), '.cache', 'keel', 'etcd-tests');

const USAGE = `usage: npm run suite -- etcd [options]

Runs the tests of etcd ${RELEASE} on Keel. Needs Linux, Go, and \`npm run tools -- etcd-3.7\`.

  --only SUITE        one of ${SUITES.join(', ')}
  --run PATTERN       only tests with such names, as for go test: 'TestKV', 'Regression/Issue13766'
  --keelctl           the client of the common and e2e tests is keelctl, not etcd's etcdctl
  --etcd              the server is the real etcd, to compare. It has no failpoints, so most robustness tests are skipped
  --programs DIR      where the tests are built. Default: ${CACHE}
  --dir DIR           where logs and the reports of failures go. Default: a new temporary directory
`;

/**
 * Runs a command with loopback alone, as the tests use fixed ports, and name made-up and outside addresses. Members that a test
 * leaves behind end with the namespace.
 */
const UNSHARE = ['--map-root-user', '--net', '--pid', '--kill-child', 'sh', '-c', 'ip link set lo up && "$@"', 'sh'];

const say = (line: string): void => void process.stdout.write(`${line}\n`);

const TIMEOUTS: Record<Suite, string> = { common: '1h', e2e: '10m', robustness: '1h' };
/** These short tests wait for a line in the member's log, and have no deadline of their own. They get a minute. */
const WITHOUT_DEADLINE =
  /^Test(InPlaceRecovery|EtcdPeer\w+|BootstrapDefragFlag|EtcdDeprecatedFlags|V2DeprecationNotYet)$/;

/** Writes the scripts that the tests start as etcd's three programs. */
function writeScripts(bin: string, etcd: string, uses: { etcd: boolean; keelctl: boolean }): void {
  const exec = (...words: string[]): string =>
    `exec ${words.map((word) => `'${word.replaceAll("'", `'\\''`)}'`).join(' ')} "$@"`;
  const ofEtcd = (name: string): string => exec(join(dirname(etcd), name));
  const ofKeel = (name: string): string => exec(process.execPath, join(dirname(KEEL_PROGRAM), `${name}.js`));
  const server = uses.etcd ? exec(etcd) : exec(process.execPath, KEEL_PROGRAM, 'server');
  const scripts = {
    // Keel has no proxies, so etcd's own run in front of it.
    etcd: `case $1 in gateway | grpc-proxy) ${exec(etcd)} ;; esac\n${server}`,
    etcdctl: uses.keelctl ? ofKeel('keelctl') : ofEtcd('etcdctl'),
    etcdutl: uses.etcd ? ofEtcd('etcdutl') : ofKeel('keelutl'),
  };
  mkdirSync(bin, { recursive: true });
  for (const [name, script] of Object.entries(scripts))
    writeFileSync(join(bin, name), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
}

/** Runs one top-level test in a process of its own, so that a panic ends no other. */
function runTest(suite: Suite, program: string, test: string, subtests: readonly string[], dir: string): Outcome[] {
  const leftOut = whyLeftOut(test);
  if (leftOut !== undefined) return [{ name: test, result: 'skipped', reason: leftOut }];
  // Some tests leave a data directory or sockets in their working directory.
  const cwd = mkdtempSync(`${dirname(program)}-`);
  const log = join(dir, `${suite}-${test}.log`);
  const output = openSync(log, 'w');
  const pattern = [`^${test}$`, ...subtests].join('/');
  const timeout = WITHOUT_DEADLINE.test(test) ? '1m' : TIMEOUTS[suite];
  const args = ['-test.v', `-test.timeout=${timeout}`, `-test.run=${pattern}`, `-bin-dir=${join(dir, 'bin')}`];
  const { status } = spawnSync('unshare', [...UNSHARE, program, ...args], {
    cwd,
    env: { PATH: process.env.PATH, TMPDIR: process.env.TMPDIR, RESULTS_DIR: dir, EXPECT_DEBUG: 'true' },
    stdio: ['ignore', output, output],
  });
  closeSync(output);
  rmSync(cwd, { recursive: true, force: true });
  const text = readFileSync(log, 'utf8');
  const outcomes = readOutcomes(text);
  if (status !== 0 && count(outcomes, 'failed') === 0) outcomes.push(outcomeOf(test, 'failed', text));
  return outcomes;
}

const count = (outcomes: readonly Outcome[], result: Outcome['result']): number =>
  outcomes.filter((outcome) => outcome.result === result).length;

const isUnexpected = (outcome: Outcome): boolean => outcome.result !== 'passed' && outcome.reason === undefined;

const row = (name: string, cells: readonly (string | number)[]): string =>
  name.padEnd(62) + cells.map((cell) => `${cell}`.padStart(9)).join('');

const COLUMNS = ['passed', 'failed', 'skipped'] as const;
const counts = (outcomes: readonly Outcome[]): number[] => COLUMNS.map((result) => count(outcomes, result));

function main(): boolean {
  const args = suiteArgs(USAGE, {
    only: { type: 'string' },
    run: { type: 'string', default: '' },
    keelctl: { type: 'boolean', default: false },
    etcd: { type: 'boolean', default: false },
    programs: { type: 'string', default: CACHE },
    dir: { type: 'string' },
  });
  const suites = SUITES.filter((suite) => suite === (args.only ?? suite));
  if (suites.length === 0) throw new Error(`--only ${args.only}: the suites are ${SUITES.join(', ')}`);
  const etcd = findProgram('etcd-3.7');
  if (etcd === undefined) throw new Error(missingProgram('etcd-3.7'));
  if (onPath('go') === undefined) throw new Error('the tests are built with Go: put go on PATH');
  if (spawnSync('unshare', [...UNSHARE, 'true']).status !== 0) {
    throw new Error('the tests need a network namespace (Linux, `unshare --map-root-user --net` and `ip`)');
  }

  const dir = resolve(args.dir ?? mkdtempSync(join(tmpdir(), 'keel-etcd-tests-')));
  writeScripts(join(dir, 'bin'), etcd, args);
  say(`${args.etcd ? 'etcd' : 'keel server'} with ${args.keelctl ? 'keelctl' : "etcd's etcdctl"}; logs are in ${dir}`);

  const [pattern, ...subtests] = args.run.split('/');
  const all: Outcome[] = [];
  for (const suite of suites) {
    const program = buildSuite(resolve(args.programs), suite);
    const listed = execFileSync(program, [`-test.list=${pattern || '.'}`], { encoding: 'utf8' });
    const tests = listed.match(/^Test\w+$/gm);
    if (tests === null) continue;
    const first = all.length;
    say(`\n${row(suite, [...COLUMNS, 'seconds'])}`);
    for (const test of tests) {
      const began = Date.now();
      const outcomes = runTest(suite, program, test, subtests, dir);
      say(row(test, [...counts(outcomes), Math.round((Date.now() - began) / 1000)]));
      for (const { name, result } of outcomes.filter(isUnexpected)) say(`  UNEXPECTED: ${name} ${result}`);
      all.push(...outcomes);
    }
    say(row('total', counts(all.slice(first))));
  }
  if (all.length === 0) throw new Error(`--run ${args.run}: no test has such a name`);

  say('');
  for (const { name, result, reason, release } of all)
    if (result === 'failed' && reason && release) reportKnown({ input: name, reason, release });
  const reasons = all.flatMap(({ result, reason }) => (result === 'skipped' && reason ? `skipped: ${reason}` : []));
  for (const reason of new Set(reasons)) say(`${reasons.filter((other) => other === reason).length} ${reason}`);
  const unexpected = all.filter(isUnexpected).length;
  say(`${unexpected} unexpected`);
  return unexpected === 0;
}

try {
  process.exitCode = main() ? 0 : 1;
} catch (error) {
  process.stderr.write(`suite etcd: ${(error as Error).message}\n`);
  process.exitCode = 2;
}
