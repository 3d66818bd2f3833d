// @ts-check
/** Writes the line with this release's result into docs/internals/tested.md, from the records. The rest of that page is not generated. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { PARTS } from './parts.mjs';
import { readRecord } from './records.mjs';

/** @typedef {import('./records.mjs').PartRecord} PartRecord */

export const TESTED_PAGE = 'docs/internals/tested.md';

const RESULT_LINE = /^\*\*The release check .*/m;

/** @param {string} root @returns {string} the page with the current result */
export function withResults(root) {
  const page = readFileSync(join(root, TESTED_PAGE), 'utf8');
  if (!RESULT_LINE.test(page)) throw new Error(`${TESTED_PAGE} needs a line that begins with "**The release check "`);
  const { version } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
  /** @type {Map<string, PartRecord>} */
  const records = new Map();
  for (const { name } of PARTS) {
    const record = readRecord(root, name);
    if (record !== undefined && record.version === version) records.set(name, record);
  }
  /** @param {PartRecord['result']} result */
  const partsThat = (result) => [...records.values()].filter((record) => record.result === result).map(withRemarks);
  const notRun = PARTS.filter(({ name }) => !records.has(name)).map(({ name }) => `\`${name}\``);
  const sentences = [
    `**${summaryOf(records, version)}.**`,
    ...listOf('passed', partsThat('passed')),
    ...listOf('failed', partsThat('failed')),
    ...listOf('did not run on it', notRun),
  ];
  return page.replace(RESULT_LINE, sentences.join(' '));
}

/** @param {Map<string, PartRecord>} records the records of this version @param {string} version */
function summaryOf(records, version) {
  const own = PARTS.filter(({ isFurther }) => !isFurther).map(({ name }) => records.get(name));
  const notPassed = `The release check has not passed on ${version}`;
  if (own.some((record) => record?.result !== 'passed')) return notPassed;
  if (own.some((record) => record?.source !== own[0]?.source))
    return `${notPassed}, because its parts ran on different sources`;
  const hasFailure = [...records.values()].some(({ result }) => result === 'failed');
  return `The release check has passed on ${version}${hasFailure ? ', but a further part has failed' : ''}`;
}

/** @param {PartRecord} record */
function withRemarks({ part, result, reason, knownFailures: { length }, hasFailedBefore }) {
  const remarks = [];
  if (length > 0) remarks.push(`${length} known failure${length === 1 ? '' : 's'}`);
  if (result === 'passed' && (hasFailedBefore || reason.startsWith('REPEATED'))) remarks.push('on a second try');
  return `\`${part}\`${remarks.length > 0 ? ` (${remarks.join(', ')})` : ''}`;
}

/** @param {string} verb @param {string[]} parts @returns one sentence, or none for an empty list */
function listOf(verb, parts) {
  return parts.length > 0 ? [`These parts ${verb}: ${parts.join(', ')}.`] : [];
}
