// @ts-check
/** Runs parts of the release check one after the other, remembers those that pass, and prints the table. */
import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, readFileSync, renameSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { alone } from '../alone.mjs';
import { Steps } from './steps.mjs';

/**
 * @typedef {object} Part
 * @property {string} name
 * @property {string} about
 * @property {string[]} steps commands for bash, which run in the root of the repository
 * @property {string} [tools] the arguments of `npm run tools` that install what the steps need
 * @property {string[]} [programs] further programs, which must be on PATH
 *
 * @typedef {{ result: 'passed' | 'failed' | 'not run', reason: string, minutes?: number }} Outcome
 */

const REASON_LENGTH = 240;
/** @type {Outcome} */
const INTERRUPTED = { result: 'not run', reason: 'the check was interrupted' };
/** @type {Outcome} */
const CHANGED = { result: 'not run', reason: 'files have changed since the check began' };

/**
 * @param {Part[]} parts
 * @param {{ root: string, records: string }} directories the repository, and where the logs and the passes are kept
 * @returns {Promise<number>} the exit status, which is 0 only if every part has passed
 */
export function runParts(parts, { root, records }) {
  mkdirSync(records, { recursive: true });
  /** @param {number} pid */
  const onWait = (pid) => console.log(`Waiting for the release check in process ${pid} to end.`);
  return alone(records, () => runEach(parts, root, records), onWait);
}

/** @param {Part[]} parts @param {string} root @param {string} records */
async function runEach(parts, root, records) {
  const steps = new Steps(root);
  const { commit, tree, stamp } = readCheckout(root);
  if (tree === undefined) console.log('The working tree has uncommitted changes, so no pass is reused or remembered.');
  const directory = join(records, tree ?? 'uncommitted');
  mkdirSync(directory, { recursive: true });
  const hasChanged = () => readCheckout(root).stamp !== stamp;

  /** @param {Part} part @returns {Promise<Outcome>} */
  async function outcomeOf(part) {
    const record = join(directory, `${part.name}.passed`);
    if (tree !== undefined && existsSync(record)) {
      const { reason, minutes } = JSON.parse(readFileSync(record, 'utf8'));
      return { result: 'passed', reason: ['in an earlier run', reason].filter(Boolean).join('; '), minutes };
    }
    if (steps.isInterrupted) return INTERRUPTED;
    if (hasChanged()) return CHANGED;
    const began = Date.now();
    const log = join(directory, `${part.name}.log`);
    const outcome = { ...(await runPart(part, steps, log)), minutes: (Date.now() - began) / 60_000 };
    // The log of a failure is kept, since the next run may draw other seeds and pass.
    if (outcome.result === 'failed') renameSync(log, join(directory, `${part.name}.failed-${began}.log`));
    if (outcome.result !== 'passed') return outcome;
    if (hasChanged()) return { ...outcome, ...CHANGED };
    if (tree === undefined) return outcome;
    const hasFailed = readdirSync(directory).some((name) => name.startsWith(`${part.name}.failed-`));
    if (hasFailed) outcome.reason = `it has also failed on these files, so read that log. ${outcome.reason}`.trim();
    writeFileSync(record, JSON.stringify(outcome));
    return outcome;
  }

  /** @type {Map<string, Outcome>} */
  const outcomes = new Map();
  for (const part of parts) outcomes.set(part.name, await outcomeOf(part));
  printTable(outcomes, `${commit}${tree === undefined ? ' with uncommitted changes' : ''}`, directory);
  return [...outcomes.values()].every(({ result }) => result === 'passed') ? 0 : 1;
}

/**
 * Reads the state of the checkout. `tree` is the hash of the commit's tree, unless the files differ from it. `stamp` changes with any edit,
 * even with one that is undone again.
 * @param {string} root
 */
function readCheckout(root) {
  /** @param {string[]} args */
  const git = (...args) => execFileSync('git', args, { cwd: root, encoding: 'utf8', maxBuffer: 1 << 26 }).trim();
  const isClean = git('status', '--porcelain', '--untracked-files=all') === '';
  const files = git('ls-files', '-z', '--cached', '--others', '--exclude-standard').split('\0').filter(Boolean);
  const times = files.map((file) => `${file} ${statSync(join(root, file), { throwIfNoEntry: false })?.mtimeMs}`);
  const tree = isClean ? git('rev-parse', 'HEAD^{tree}') : undefined;
  return { commit: git('rev-parse', '--short', 'HEAD'), tree, stamp: times.sort().join('\n') };
}

/** @param {Part} part @param {Steps} steps @param {string} log @returns {Promise<Outcome>} */
async function runPart({ name, steps: commands, tools, programs = [] }, steps, log) {
  console.log(`\n==> ${name}`);
  writeFileSync(log, '');
  const absent = programs.filter((program) => spawnSync('bash', ['-c', `command -v ${program}`]).status !== 0);
  if (absent.length > 0) return { result: 'not run', reason: `it needs these programs on PATH: ${absent.join(', ')}` };

  const installation = tools === undefined ? undefined : await steps.run(`npm run --silent tools -- ${tools}`, log);
  if (installation?.failure !== undefined) {
    const reason = /\S+ could not be installed.*/.exec(installation.output)?.[0] ?? installation.failure;
    return { result: 'not run', reason };
  }

  const results = [];
  for (const command of commands) if (!steps.isInterrupted) results.push(await steps.run(command, log));
  const failure = results.find((result) => result.failure !== undefined)?.failure;
  if (failure !== undefined) return { result: 'failed', reason: failure };
  if (steps.isInterrupted) return INTERRUPTED;
  const output = results.map((result) => result.output).join('\n');
  // Tests and suites report what they could not run with a line of this form.
  const skipped = [...output.matchAll(/^skipped: (.*)/gm)].map(([, line]) => line);
  if (skipped.length > 0) {
    return { result: 'not run', reason: `incomplete, with ${skipped.length} skipped: ${skipped[0]}` };
  }
  return { result: 'passed', reason: /^REPEATED: .*/m.exec(output)?.[0] ?? '' };
}

/** @param {Map<string, Outcome>} outcomes @param {string} commit @param {string} directory */
function printTable(outcomes, commit, directory) {
  const width = Math.max('part'.length, ...[...outcomes.keys()].map(({ length }) => length));
  /** @type {(name: string, result: string, minutes: string, reason: string) => void} */
  const printRow = (name, result, minutes, reason) =>
    console.log(`${name.padEnd(width)}  ${result.padEnd(7)}  ${minutes.padStart(7)}  ${reason}`.trimEnd());
  console.log();
  printRow('part', 'result', 'minutes', 'reason');
  for (const [name, { result, minutes, reason }] of outcomes) {
    printRow(name, result, minutes?.toFixed(1) ?? '', reason.slice(0, REASON_LENGTH));
  }
  const counts = ['passed', 'failed', 'not run'].map(
    (kind) => `${[...outcomes.values()].filter(({ result }) => result === kind).length} ${kind}`,
  );
  console.log(`\nThe logs are in ${directory}.\nParts at commit ${commit}: ${counts.join(', ')}.`);
}
