// @ts-check
/** Runs parts of the release check one after the other, remembers those that pass, and prints the table. */
import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync, existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { killLeftBehind, MARKED } from '../left-behind.mjs';

/**
 * @typedef {object} Part
 * @property {string} name
 * @property {string} about
 * @property {string[]} steps commands for bash, which run in the root of the repository
 * @property {string} [tools] the arguments of `npm run tools` that install what the steps need
 * @property {string[]} [programs] further programs, which must be on PATH
 *
 * @typedef {{ result: 'passed' | 'failed' | 'not run', reason: string, minutes?: number }} Outcome
 * @typedef {{ root: string, log: string, signal: AbortSignal }} Place
 */

const REASON_LENGTH = 200;

/** Tests and suites report what they could not run with a line of this form. */
const SKIPPED = /^skipped: (.*)/gm;

/**
 * @param {Part[]} parts
 * @param {{ root: string, records: string }} directories the repository, and where the logs and the passes are kept
 * @returns the exit status, which is 0 only if every part has passed
 */
export async function runParts(parts, { root, records }) {
  const interruption = new AbortController();
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => interruption.abort());
  const tree = cleanTree(root);
  if (tree === undefined) console.log('The working tree has uncommitted changes, so no pass is reused or remembered.');
  const directory = join(records, tree ?? 'uncommitted');
  mkdirSync(directory, { recursive: true });
  const isUnchanged = () => tree !== undefined && cleanTree(root) === tree;

  /** @param {Part} part @returns {Promise<Outcome>} */
  async function outcomeOf(part) {
    const record = join(directory, `${part.name}.passed`);
    if (isUnchanged() && existsSync(record)) {
      return { result: 'passed', reason: 'in an earlier run', minutes: Number(readFileSync(record, 'utf8')) };
    }
    if (interruption.signal.aborted) return { result: 'not run', reason: 'the check was interrupted' };
    const wasUnchanged = isUnchanged();
    const began = Date.now();
    const log = join(directory, `${part.name}.log`);
    const outcome = await runPart(part, { root, log, signal: interruption.signal });
    const minutes = (Date.now() - began) / 60_000;
    if (outcome.result !== 'passed') return { ...outcome, minutes };
    if (!wasUnchanged || !isUnchanged()) {
      return { result: 'passed', reason: 'not remembered, since the working tree has changes', minutes };
    }
    writeFileSync(record, String(minutes));
    return { ...outcome, minutes };
  }

  /** @type {Map<string, Outcome>} */
  const outcomes = new Map();
  for (const part of parts) outcomes.set(part.name, await outcomeOf(part));
  printTable(outcomes, directory);
  return [...outcomes.values()].every(({ result }) => result === 'passed') ? 0 : 1;
}

/** @param {string} root @returns the hash of the commit's tree, or undefined if the files differ from it */
function cleanTree(root) {
  /** @param {string[]} args */
  const git = (...args) => execFileSync('git', args, { cwd: root, encoding: 'utf8' }).trim();
  return git('status', '--porcelain', '--untracked-files=all') === '' ? git('rev-parse', 'HEAD^{tree}') : undefined;
}

/** @param {Part} part @param {Place} place @returns {Promise<Outcome>} */
async function runPart({ name, steps, tools, programs = [] }, place) {
  console.log(`\n==> ${name}`);
  writeFileSync(place.log, '');
  const absent = programs.filter((program) => spawnSync('bash', ['-c', `command -v ${program}`]).status !== 0);
  if (absent.length > 0) return { result: 'not run', reason: `it needs these programs on PATH: ${absent.join(', ')}` };

  const installation = tools === undefined ? undefined : await runStep(`npm run --silent tools -- ${tools}`, place);
  if (installation?.failure !== undefined && !place.signal.aborted) {
    return {
      result: 'not run',
      reason: /\S+ could not be installed.*/.exec(installation.output)?.[0] ?? installation.failure,
    };
  }

  const results = [];
  for (const step of steps) if (!place.signal.aborted) results.push(await runStep(step, place));
  if (place.signal.aborted) return { result: 'not run', reason: 'the check was interrupted' };
  const failure = results.find((result) => result.failure !== undefined)?.failure;
  if (failure !== undefined) return { result: 'failed', reason: failure };
  const skipped = results.flatMap(({ output }) => [...output.matchAll(SKIPPED)].map(([, line]) => line));
  if (skipped.length > 0) return { result: 'not run', reason: `${skipped.length} skipped, first ${skipped[0]}` };
  return { result: 'passed', reason: '' };
}

/** @param {string} command @param {Place} place @returns what the step printed, and why it failed if it did */
async function runStep(command, { root, log, signal }) {
  let output = '';
  /** @param {string} text */
  const print = (text) => {
    output += text;
    process.stdout.write(text);
    appendFileSync(log, text);
  };
  print(`$ ${command}\n`);
  // The step has a process group of its own, so that an interruption reaches all of its processes, and only once.
  const env = { ...process.env, ...MARKED };
  const child = spawn('bash', ['-c', command], { cwd: root, env, detached: true, stdio: ['ignore', 'pipe', 'pipe'] });
  for (const stream of [child.stdout, child.stderr]) stream.setEncoding('utf8').on('data', print);
  const interrupt = () => process.kill(-Number(child.pid), 'SIGINT');
  signal.addEventListener('abort', interrupt);
  const closed = once(child, 'close');
  const [code, signalName] = await once(child, 'exit');
  signal.removeEventListener('abort', interrupt);
  const leftBehind = await killLeftBehind();
  await closed;

  if (code !== 0) {
    const lastLine = output.trimEnd().split('\n').at(-1);
    return { output, failure: `${/^failed: (.*)/m.exec(output)?.[1] ?? lastLine} (exit status ${code ?? signalName})` };
  }
  return { output, failure: leftBehind.length > 0 ? `a process was left behind: ${leftBehind[0]}` : undefined };
}

/** @param {Map<string, Outcome>} outcomes @param {string} directory */
function printTable(outcomes, directory) {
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
  console.log(`\nThe logs are in ${directory}.\nParts: ${counts.join(', ')}.`);
}
