/** `npm run mutate`: mutation testing with StrykerJS. test/README.md explains how to read the result. */
import { spawnSync } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, statSync, writeFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { join, posix } from 'node:path';
import { parseArgs } from 'node:util';
import { ensureBuilt, ensureInstalled, root, say } from './ensure.mjs';
import { scores, survivors } from './mutate/report.mjs';
import { drawSample, rangeOf } from './mutate/sample.mjs';
import { strykerModule, strykerUrl } from './mutate/stryker.mjs';

const USAGE = `usage: npm run mutate -- PATH... [--sample N] [--seed S] [--tests PATH]... [--jobs N]

  PATH          a directory or file below src/ whose lines are changed, such as src/store/raft
  --sample N    try only N of its mutants; default: all
  --seed S      the same seed draws the same sample; default: a new one
  --tests PATH  a directory or file of tests to run; default: the directory of test/ that mirrors each PATH
  --jobs N      mutants that are tried at a time; default: one for each core
`;
/** Below the project, so that the copy in which Stryker works finds node_modules without a link. */
const WORK = '.cache/mutate';
const SAMPLE_FILE = join(WORK, 'sample.json');

process.chdir(root);
const args = parse();
await ensureInstalled();
await ensureBuilt();
const installed = spawnSync(process.execPath, ['scripts/tools.mjs', 'stryker'], { stdio: 'inherit' });
if (installed.status !== 0) process.exit(1);

const everyFile = args.parts.flatMap(({ files }) => files);
const sample =
  args.sample === undefined ? undefined : await drawSample([...new Set(everyFile)], args.sample, args.seed);
if (sample !== undefined) {
  say(`drew ${sample.length} mutants with --seed ${args.seed}`);
  mkdirSync(WORK, { recursive: true });
  writeFileSync(SAMPLE_FILE, JSON.stringify(sample));
}
const { Stryker } = await strykerModule('core');
const results = [];
for (const { path, files, tests } of args.parts) {
  const mutate = sample?.filter(({ fileName }) => files.includes(fileName)).map(rangeOf) ?? files;
  say(`trying the mutants of ${path} ...`);
  const mutants = mutate.length === 0 ? [] : await tryMutants(mutate, tests);
  process.stdout.write(survivors(mutants));
  results.push({ path, mutants });
}
process.stdout.write(scores(results));

function tryMutants(mutate, tests) {
  // With its option `testFiles`, Stryker turns a mutant on only after the modules have loaded, so that a changed constant survives.
  process.env.KEEL_MUTATE_TESTS = JSON.stringify(tests);
  // This fixes the seeds as in `npm test`, so that no mutant is found by luck.
  process.env.KEEL_TEST_TIER = 'quick';
  // Under `npm run test:all`, these would choose every test, and the build that has no mutants.
  delete process.env.KEEL_TEST_ALL;
  delete process.env.KEEL_TEST_SHIPPED;
  const stryker = new Stryker({
    mutate,
    testRunner: 'vitest',
    vitest: { configFile: 'scripts/mutate/vitest.config.ts', related: false },
    plugins: [strykerUrl('vitest-runner'), join(root, 'scripts', 'mutate', 'sample-checker.mjs')],
    ...(sample === undefined ? {} : { checkers: ['sample'], sampleFile: join(root, SAMPLE_FILE) }),
    concurrency: args.jobs,
    reporters: ['progress-append-only'],
    // A mutant that crashes the test process counts as found, and Stryker's warning would print the whole output of that process.
    logLevel: 'error',
    warnings: false,
    // A mutant counts as found when its tests hang, so a busy machine must not look like a hang.
    timeoutMS: 60_000,
    timeoutFactor: 4,
    dryRunTimeoutMinutes: 60,
    tempDirName: join(WORK, 'copies'),
    cleanTempDir: 'always',
    symlinkNodeModules: false,
    ignorePatterns: ['/.cache', '/.tools', '/dist-*', '/dist.*', '/data', '/fuzz-findings'],
    disableTypeChecks: false,
    // Stryker would read this file through an API that TypeScript 7 no longer has. Vitest checks no types.
    tsconfigFile: 'none.json',
  });
  return stryker.runMutationTest().catch(() => process.exit(1));
}

function parse() {
  try {
    const text = { type: 'string' };
    const options = {
      sample: text,
      seed: text,
      jobs: text,
      tests: { ...text, multiple: true },
      help: { type: 'boolean' },
    };
    const { values, positionals } = parseArgs({ options, allowPositionals: true });
    if (values.help) {
      process.stdout.write(USAGE);
      process.exit(0);
    }
    const paths = positionals.map(fromRoot);
    if (paths.length === 0 || !paths.every((path) => path.startsWith('src/'))) throw new Error('name paths below src/');
    return {
      parts: paths.map((path) => ({
        path,
        files: filesOf([path], /(?<!\.d)\.ts$/),
        tests: filesOf(values.tests?.map(fromRoot) ?? [mirrorOf(path)], /(?<!\.long)\.test\.ts$/),
      })),
      sample: values.sample === undefined ? undefined : positive('--sample', values.sample),
      seed: values.seed === undefined ? randomInt(1, 1e9) : positive('--seed', values.seed),
      jobs: values.jobs === undefined ? availableParallelism() : positive('--jobs', values.jobs),
    };
  } catch (error) {
    process.stderr.write(`mutate: ${error.message}\n${USAGE}`);
    process.exit(2);
  }
}

function positive(flag, text) {
  if (!/^[1-9]\d*$/.test(text)) throw new Error(`${flag} takes a whole number above 0, not "${text}"`);
  return Number(text);
}

function fromRoot(path) {
  if (!existsSync(path)) throw new Error(`${path} does not exist`);
  return posix.normalize(path.replaceAll('\\', '/')).replace(/\/$/, '');
}

/** Returns the directory of test/ that mirrors a path of src/, or else the nearest one above it. */
function mirrorOf(path) {
  let folder = path.replace(/^src/, 'test');
  while (!statSync(folder, { throwIfNoEntry: false })?.isDirectory()) folder = posix.dirname(folder);
  return folder;
}

function filesOf(paths, pattern) {
  const below = (folder) => readdirSync(folder, { recursive: true }).map((name) => fromRoot(join(folder, name)));
  const all = paths.flatMap((path) => (statSync(path).isDirectory() ? below(path) : [path]));
  const files = [...new Set(all)].filter((file) => pattern.test(file)).sort();
  if (files.length === 0) throw new Error(`no file in ${paths.join(', ')} has a name like ${pattern}`);
  return files;
}
