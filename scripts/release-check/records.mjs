// @ts-check
/** The records of the release check: one file in test/records/ for each part, with its last run that passed or failed. */
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';

/**
 * @typedef {{ input: string, reason: string, release: string }} KnownFailure
 *
 * @typedef {object} PartRecord
 * @property {string} part
 * @property {string} version
 * @property {string} commit
 * @property {string} source the hash of the commit's files, without those that a run writes
 * @property {'passed' | 'failed'} result
 * @property {string} reason why the part has failed, or what to know about its pass
 * @property {number} minutes
 * @property {boolean} hasFailedBefore whether an earlier run on the same source has failed
 * @property {KnownFailure[]} knownFailures
 */

export const RECORDS = 'test/records';

/** @param {string} root @param {string} part @returns {PartRecord | undefined} */
export function readRecord(root, part) {
  const file = join(root, RECORDS, `${part}.json`);
  if (!existsSync(file)) return undefined;
  try {
    const record = JSON.parse(readFileSync(file, 'utf8'));
    if (record.part === part) return record;
  } catch {
    // The error below names the file.
  }
  throw new Error(`${RECORDS}/${part}.json is not a record of the part ${part}; delete it, and run that part again`);
}

/** @param {string} root @param {PartRecord} record */
export function writeRecord(root, record) {
  mkdirSync(join(root, RECORDS), { recursive: true });
  writeFileSync(join(root, RECORDS, `${record.part}.json`), `${JSON.stringify(record, null, 2)}\n`);
}

/** Copies the records of failures, and leaves those of passes. @param {string} fromRoot @param {string} toRoot */
export function copyFailures(fromRoot, toRoot) {
  const directory = join(fromRoot, RECORDS);
  for (const file of existsSync(directory) ? readdirSync(directory) : []) {
    const record = readRecord(fromRoot, basename(file, '.json'));
    if (record?.result === 'failed') writeRecord(toRoot, record);
  }
}

/** Finds the lines that `reportKnown` of test/suites/known-failures.ts has printed. @param {string} output @returns {KnownFailure[]} */
export function knownFailuresIn(output) {
  const lines = new Set(output.match(/^known failure: .* \| .* \| seen in \S+$/gm));
  return [...lines].map((line) => {
    const [, input = '', reason = '', release = ''] = /^known failure: (.*) \| (.*) \| seen in (\S+)$/.exec(line) ?? [];
    return { input, reason, release };
  });
}
