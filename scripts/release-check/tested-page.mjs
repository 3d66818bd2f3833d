// @ts-check
/** Writes the results into docs/internals/tested.md, from the records. The rest of that page is written by hand. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { PARTS } from './parts.mjs';
import { readRecord } from './records.mjs';

export const TESTED_PAGE = 'docs/internals/tested.md';

const HEAD = '| claim | how it is checked | part | last result | never tried |';

/**
 * The release on which a part's tests last ran before there were records. Such a run need not have passed as a whole.
 * @type {Record<string, string>}
 */
const BEFORE_RECORDS = {
  chart: '0.11.0',
  cli: '0.11.0',
  clients: '0.11.0',
  conformance: '0.11.0',
  deploy: '0.11.0',
  differential: '0.11.0',
  docs: '0.11.0',
  e2e: '0.11.0',
  etcd: '0.11.0',
  faults: '0.11.0',
  guest: '0.10.0',
  headlamp: 'a release before 0.8.0',
  hosts: '0.11.0',
  kube: '0.11.0',
  kubelets: '0.9.0',
  'large-store': '0.11.0',
  long: '0.9.0',
  musl: '0.11.0',
  nodes: '0.10.0',
  patroni: '0.11.0',
  sim: '0.11.0',
  ui: '0.11.0',
  windows: '0.9.0',
};

/** @param {string} root @returns {string} the page with the current results */
export function withResults(root) {
  const lines = readFileSync(join(root, TESTED_PAGE), 'utf8').split(/\r?\n/);
  const head = lines.indexOf(HEAD);
  const summary = lines.findIndex((line) => line.startsWith('**The release check '));
  if (head < 0 || summary < 0) throw new Error(`${TESTED_PAGE} has lost its table of results, or the summary above it`);
  const withRow = new Set();
  for (let i = head + 2; lines[i]?.startsWith('|'); i++) {
    const cells = String(lines[i]).split('|');
    const parts = [...String(cells[3]).matchAll(/`(.+?)`/g)].map(([, part = '']) => part);
    for (const part of parts) withRow.add(part);
    const results = parts.map((part) => `${parts.length > 1 ? `\`${part}\`: ` : ''}${resultOf(root, part)}`);
    cells[4] = ` ${results.join('; ') || 'no record'} `;
    lines[i] = cells.join('|');
  }
  lines[summary] = `${summaryOf(root)} ${othersOf(root, withRow)}`;
  return lines.join('\n');
}

/** @param {string} root @param {string} part */
function resultOf(root, part) {
  const record = readRecord(root, part);
  if (record === undefined)
    return part in BEFORE_RECORDS ? `no record, last run on ${BEFORE_RECORDS[part]}` : 'no record';
  const { result, reason, version, commit, knownFailures, hasFailedBefore } = record;
  const { length } = knownFailures;
  const known = length === 0 ? '' : `, with ${length} known failure${length === 1 ? '' : 's'}`;
  const wasRepeated = result === 'passed' && (hasFailedBefore || reason.startsWith('REPEATED'));
  const repeated = wasRepeated ? ', on a second try' : '';
  return `${result} on ${version} at ${commit}${known}${repeated}`;
}

/** @param {string} root */
function summaryOf(root) {
  const records = PARTS.filter(({ isFurther }) => !isFurther).map(({ name }) => readRecord(root, name));
  const [gate] = records;
  const hasPassed = records.every((record) => record?.result === 'passed' && record.source === gate?.source);
  if (hasPassed) return `**The release check has passed on ${gate?.version}, at commit ${gate?.commit}.**`;
  return '**The release check has no record of a pass of all its parts on the same source.**';
}

/** Names the recorded parts that no claim rests on, so that the page shows every failure. @param {string} root @param {Set<string>} withRow */
function othersOf(root, withRow) {
  const others = PARTS.filter(({ name }) => !withRow.has(name) && readRecord(root, name) !== undefined);
  const results = others.map(({ name }) => `\`${name}\` ${resultOf(root, name)}`);
  return results.length === 0
    ? 'The parts without a row have no record.'
    : `Of the parts without a row, ${results.join('; ')}.`;
}
