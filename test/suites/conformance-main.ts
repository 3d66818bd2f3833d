/** `npm run suite -- conformance`: Kubernetes' own conformance tests on `keel kube`, see test/suites/README.md. */
import { spawnSync } from 'node:child_process';
import { chmodSync, mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { buildPrograms, CACHE } from '../kube/support/conformance/programs.js';
import { runConformance } from '../kube/support/conformance/run.js';
import { findProgram, missing } from '../support/programs/binaries.js';
import { BEYOND_A_PROCESS_NODE, reportKnown } from './known-failures.js';

const GROUPS = ['api-machinery', 'apps|auth|cli|instrumentation|architecture|scheduling', 'node|storage', 'network'];

const USAGE = `usage: npm run suite -- conformance [--skip PATTERN] [--skip-known] [--unmarked] [--programs DIR] [--dir DIR] [TESTS...]

  TESTS               pattern for the names of tests; each runs on a cluster of its own.
                      Default: ${GROUPS.map((group) => `'sig-(${group})'`).join(' ')}
  --skip PATTERN      leaves out tests with such names: '\\[Serial\\]'
  --skip-known        leaves out the tests that cannot pass on a process node
  --unmarked          runs the tests of stable features that are not marked as conformance instead
  --programs DIR      where the tests are, or are built with Go (5 to 20 minutes). Default: KEEL_TEST_E2E_BIN's directory, or
                      ${CACHE}
  --dir DIR           where clusters and logs go. Default: a new temporary directory
`;

function parse() {
  return parseArgs({
    allowPositionals: true,
    options: {
      skip: { type: 'string' },
      'skip-known': { type: 'boolean', default: false },
      unmarked: { type: 'boolean', default: false },
      programs: {
        type: 'string',
        default: process.env.KEEL_TEST_E2E_BIN ? join(process.env.KEEL_TEST_E2E_BIN, '..') : CACHE,
      },
      dir: { type: 'string' },
      help: { type: 'boolean', short: 'h', default: false },
    },
  });
}

/** Scripts of the tests are written for the shell of busybox, and use `[[`, which that of many systems lacks. */
const SETUP = `ip link set lo up || exit 1
mount --bind "$(readlink -f "$(command -v bash)")" "$(readlink -f /bin/sh)"
exec "$@"`;

/**
 * Runs this program again in a network that has loopback alone: nothing leaves the machine, and all ports are free.
 * @returns its status, or undefined where the system does not allow it
 */
function runInOwnNetwork(): number | undefined {
  const unshare = process.getuid?.() === 0 ? ['-n', '-m'] : ['-n', '-m', '--user', '--map-root-user'];
  const up = ['sh', '-c', SETUP, 'sh'];
  if (spawnSync('unshare', [...unshare, ...up, 'true']).status !== 0) return undefined;
  const env = { ...process.env, KEEL_OWN_NETWORK: '1' };
  const again = [process.execPath, ...process.argv.slice(1)];
  return spawnSync('unshare', [...unshare, ...up, ...again], { stdio: 'inherit', env }).status ?? 1;
}

/** Makes a temporary directory that pods can read whichever user they run as. */
function makeReadableDirectory(): string {
  const dir = mkdtempSync(join(tmpdir(), 'keel-conformance-'));
  chmodSync(dir, 0o755);
  return dir;
}

async function main(): Promise<number> {
  const say = (text: string): void => void process.stdout.write(`${text}\n`);
  const fail = (text: string, status: number): number => {
    process.stderr.write(`suite conformance: ${text}\n`);
    return status;
  };
  let args: ReturnType<typeof parse>;
  try {
    args = parse();
  } catch (error) {
    return fail(`${(error as Error).message}\n${USAGE}`, 2);
  }
  const { unmarked, programs, dir: namedDirectory, help } = args.values;
  if (help) {
    say(USAGE);
    return 0;
  }
  if (process.env.KEEL_OWN_NETWORK === undefined) {
    const lacks = missing('keel') ?? (findProgram('kubectl') ? undefined : 'there is no kubectl on PATH');
    const problem = lacks ?? buildPrograms(resolve(programs), say);
    if (problem !== undefined) return fail(problem, 1);
    const status = runInOwnNetwork();
    if (status !== undefined) return status;
    say('the system allows no network of its own: ports and addresses are those of the machine');
  }

  const known = args.values['skip-known'] ? BEYOND_A_PROCESS_NODE : [];
  for (const one of known) reportKnown(one);
  const skip = [args.values.skip ?? [], known.map(({ input }) => input)].flat().join('|');
  const dir = namedDirectory ?? makeReadableDirectory();
  const groups = args.positionals.length > 0 ? args.positionals : GROUPS.map((group) => `sig-(${group})`);
  const summary: string[] = [];
  let failures = 0;
  for (const [i, focus] of groups.entries()) {
    const folder = join(resolve(dir), `${i + 1}`);
    say(`${focus}: cluster and logs are in ${folder}`);
    const outcomes = await runConformance({
      program: join(resolve(programs), 'e2e.test'),
      dir: folder,
      focus,
      unmarked,
      ...(skip !== '' && { skip }),
      onTest: ({ name, seconds, failure }) => {
        say(`${failure === undefined ? 'passed' : 'FAILED'} ${seconds.toFixed(1).padStart(6)} s  ${name}`);
        if (failure !== undefined) say(`                 ${failure}`);
      },
    });
    const failed = outcomes.filter(({ failure }) => failure !== undefined).length;
    failures += failed;
    if (outcomes.length === 0) failures++;
    summary.push(`${focus}: ${outcomes.length - failed} passed, ${failed} failed`);
  }
  say(summary.join('\n'));
  return failures === 0 ? 0 : 1;
}

process.exitCode = await main();
