// @ts-check
/** Runs parts of the release check one after the other, records their results, and prints the table. */
import { spawnSync } from 'node:child_process';
import { mkdirSync, readdirSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { alone } from '../alone.mjs';
import { readCheckout } from './checkout.mjs';
import { copyFailures, knownFailuresIn, readRecord, writeRecord } from './records.mjs';
import { Steps } from './steps.mjs';

/**
 * @typedef {object} Part
 * @property {string} name
 * @property {string} about
 * @property {string[]} steps commands for bash, which run in the root of the repository
 * @property {string} [tools] the arguments of `npm run tools` that install what the steps need
 * @property {string[]} [programs] further programs, which must be on PATH
 * @property {boolean} [isFurther] the part runs only by name, or with --all
 *
 * @typedef {object} Outcome
 * @property {'passed' | 'failed' | 'not run'} result
 * @property {string} reason
 * @property {number} [minutes]
 * @property {boolean} [hasFailedBefore]
 * @property {import('./records.mjs').KnownFailure[]} [knownFailures]
 *
 * @typedef {object} Settings
 * @property {string} root the repository
 * @property {string} logs the directory for the logs
 * @property {string} version
 * @property {() => void} [writePage] brings the generated results up to date with the records
 */

const REASON_LENGTH = 240;
/** @type {Outcome} */
const INTERRUPTED = { result: 'not run', reason: 'the check was interrupted' };
/** @type {Outcome} */
const CHANGED = { result: 'not run', reason: 'files have changed since the check began' };

/**
 * @param {Part[]} parts
 * @param {Settings} settings
 * @returns {Promise<number>} the exit status, which is 0 only if every part has passed
 */
export function runParts(parts, settings) {
  mkdirSync(settings.logs, { recursive: true });
  /** @param {number} pid */
  const onWait = (pid) => console.log(`Waiting for the release check in process ${pid} to end.`);
  return alone(settings.logs, () => runEach(parts, settings), onWait);
}

/** @param {Part[]} parts @param {Settings} settings */
async function runEach(parts, { root, logs, version, writePage }) {
  const steps = new Steps(root);
  const { commit, source, stamp } = readCheckout(root);
  if (source === undefined) console.log('The working tree has uncommitted changes, so no pass is reused or recorded.');
  const directory = join(logs, source ?? 'uncommitted');
  mkdirSync(directory, { recursive: true });
  const hasChanged = () => readCheckout(root).stamp !== stamp;
  // The directory of the logs has a copy of each latest record, so that restoring an older pass cannot hide a failure.
  copyFailures(directory, root);
  // A record may have been deleted, and the gate fails if the page differs from the records.
  writePage?.();

  /** @param {Part} part @returns {Promise<Outcome>} */
  async function outcomeOf(part) {
    const last = readRecord(root, part.name);
    const earlier = source !== undefined && last?.source === source ? last : undefined;
    // The logs know of a failure even if its record was deleted, or was replaced by an older one.
    const hasFailedLog = readdirSync(directory).some((name) => name.startsWith(`${part.name}.failed-`));
    const hasFailedBefore = hasFailedLog || earlier?.result === 'failed';
    if (earlier?.result === 'passed' && (earlier.hasFailedBefore || !hasFailedLog))
      return { ...earlier, reason: ['in an earlier run', earlier.reason].filter(Boolean).join('; ') };
    if (steps.isInterrupted) return INTERRUPTED;
    if (hasChanged()) return CHANGED;
    const began = Date.now();
    const log = join(directory, `${part.name}.log`);
    const outcome = await runPart(part, steps, log);
    const minutes = Math.round((Date.now() - began) / 6000) / 10;
    const { result, reason, knownFailures = [] } = outcome;
    // The log of a failed or interrupted run is kept, since the next run may draw other seeds and pass.
    if (result !== 'passed') renameSync(log, join(directory, `${part.name}.${result.replace(' ', '-')}-${began}.log`));
    if (hasChanged()) return result === 'failed' ? { ...outcome, minutes } : { ...CHANGED, minutes };
    if (result === 'not run' || source === undefined) return { ...outcome, minutes };
    const record = { part: part.name, version, commit, source, result, minutes, hasFailedBefore };
    for (const place of [directory, root])
      writeRecord(place, { ...record, reason: withoutPaths(reason), knownFailures });
    writePage?.();
    return { ...outcome, ...record };
  }

  /** @type {Map<string, Outcome>} */
  const outcomes = new Map();
  for (const part of parts) outcomes.set(part.name, await outcomeOf(part));
  printTable(outcomes, `${commit}${source === undefined ? ' with uncommitted changes' : ''}`, directory);
  return [...outcomes.values()].every(({ result }) => result === 'passed') ? 0 : 1;
}

/** A record is committed, so it keeps only the last name of each absolute path. @param {string} text */
function withoutPaths(text) {
  return text.replace(/(?<![\w.$/:-])\/(?:[^\s/"']+\/)+/g, '.../').slice(0, REASON_LENGTH);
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
  const output = results.map((result) => result.output).join('\n');
  const knownFailures = knownFailuresIn(output);
  const failure = results.find((result) => result.failure !== undefined)?.failure;
  if (failure !== undefined) return { result: 'failed', reason: failure, knownFailures };
  if (steps.isInterrupted) return INTERRUPTED;
  // Tests and suites report what they could not run with a line of this form.
  const skipped = [...output.matchAll(/^skipped: (.*)/gm)].map(([, line]) => line);
  if (skipped.length > 0) {
    return { result: 'not run', reason: `incomplete, with ${skipped.length} skipped: ${skipped[0]}` };
  }
  return { result: 'passed', reason: /^REPEATED: .*/m.exec(output)?.[0] ?? '', knownFailures };
}

/** @param {Map<string, Outcome>} outcomes @param {string} commit @param {string} directory */
function printTable(outcomes, commit, directory) {
  const width = Math.max('part'.length, ...[...outcomes.keys()].map(({ length }) => length));
  /** @type {(name: string, result: string, minutes: string, reason: string) => void} */
  const printRow = (name, result, minutes, reason) =>
    console.log(`${name.padEnd(width)}  ${result.padEnd(7)}  ${minutes.padStart(7)}  ${reason}`.trimEnd());
  console.log();
  printRow('part', 'result', 'minutes', 'reason');
  for (const [name, { result, minutes, reason, hasFailedBefore, knownFailures = [] }] of outcomes) {
    const remarks = [
      result === 'passed' && hasFailedBefore && 'it has also failed on these files, so read that log',
      reason,
      knownFailures.length > 0 && `known failures: ${knownFailures.length}`,
    ];
    printRow(name, result, minutes?.toFixed(1) ?? '', remarks.filter(Boolean).join('; ').slice(0, REASON_LENGTH));
  }
  const counts = ['passed', 'failed', 'not run'].map(
    (kind) => `${[...outcomes.values()].filter(({ result }) => result === kind).length} ${kind}`,
  );
  console.log(`\nThe logs are in ${directory}.\nParts at commit ${commit}: ${counts.join(', ')}.`);
}
