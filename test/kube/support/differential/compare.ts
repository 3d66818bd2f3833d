/** Differences between the judge's answer and Keel's, each as `class: detail`. */
import { isDeepStrictEqual } from 'node:util';
import type { Loose } from '../../../../src/kube/api/object.js';
import type { Answer } from './servers.js';
import { shown } from './variants.js';

/** Parts of messages that programs look for: Helm, kubectl, Argo CD, Flux, and the controllers of Kubernetes. */
const MATCHED_WORDS = [
  'field is immutable',
  'may not change once set',
  'pod updates may not change fields other than',
  'the object has been modified',
  'already exists',
  'already allocated',
  'not found',
  'unknown field',
  'cannot be handled as',
  'Apply failed with',
];

/** Values that each server chooses by itself. Samples keep clear of them: their times are in 2024, for example. */
const CHOSEN: readonly [RegExp, string][] = [
  [/[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}/g, '<uid>'],
  [/(?!2024|0001)\d{4}-\d\d-\d\dT[\d:.]+Z/g, '<now>'],
  [/(kube-api-access-|"name":"generated-)\w{5}/g, '$1<random>'],
  [/\b10\.(?!96\.0\.[1-9]\d*")(9[6-9]|10\d|11[01])\.\d+\.\d+/g, '<address>'],
  [/(odePort":)(?!300[1-7]\d)3[0-2]\d{3}\b/g, '$1"<port>"'],
  [/:(?!300[1-7]\d)3[0-2]\d{3}\//g, ':<port>/'],
  [/"resourceVersion":"\d+"/g, '"resourceVersion":"<version>"'],
];

function masked<T>(value: T): T {
  return JSON.parse(CHOSEN.reduce((text, [pattern, mask]) => text.replace(pattern, mask), JSON.stringify(value)));
}

function* unequal(theirs: Loose, ours: Loose, path: string): Generator<string> {
  if (isDeepStrictEqual(theirs, ours)) return;
  const areAlike =
    [theirs, ours].every((each) => typeof each === 'object' && each !== null) && theirs.length === ours.length;
  if (!areAlike) return yield `${path} is ${shown(ours)}, not ${shown(theirs)}`;
  for (const key of new Set([...Object.keys(theirs), ...Object.keys(ours)])) {
    yield* unequal(theirs[key], ours[key], `${path}.${key}`);
  }
}

function* unequalSets(theirs: readonly string[], ours: readonly string[]): Generator<string> {
  for (const each of new Set(theirs)) if (!ours.includes(each)) yield `lacks ${each}`;
  for (const each of new Set(ours)) if (!theirs.includes(each)) yield `adds ${each}`;
}

const classed = (name: string, details: Iterable<string>): string[] => [...details].map((each) => `${name}: ${each}`);
const causesOf = (status: Loose): string[] =>
  (status.details?.causes ?? []).map((c: Loose) => `${c.field} ${c.reason}`);
const messagesOf = (status: Loose): string[] =>
  status.details?.causes?.map((c: Loose) => c.message) ?? [status.message];
const matchedIn = (status: Loose): string[] => MATCHED_WORDS.filter((words) => status.message?.includes(words));
const summary = (status: Loose): string =>
  String(status.message)
    .replace(/^.*? is invalid: /, '')
    .replace(/x{20,}/g, 'x*')
    .slice(0, 240);

function cellsOf({ columnDefinitions, rows }: Loose): Loose {
  const cell = (i: number) => String(rows[0]?.cells[i]).replace(/^(\d+[smhdy]){1,2}$/, '<age>');
  const columns = columnDefinitions.map(({ name, priority }: Loose, i: number) => [
    name,
    `${i} ${priority} ${cell(i)}`,
  ]);
  return { ...Object.fromEntries(columns), conditions: rows[0]?.conditions };
}

/** Entries are ordered by their times, which differ; so they are compared by their names. */
function split({
  metadata: { managedFields = [], ...metadata } = {},
  ...rest
}: Loose): [object: Loose, managed: Loose] {
  const entries = managedFields.map(({ time: _, ...each }: Loose) => [
    `${each.manager}/${each.operation}/${each.subresource ?? ''}`,
    each,
  ]);
  return [{ ...rest, metadata }, Object.fromEntries(entries)];
}

/** @param allWords also compares the messages that no program looks for */
export function compare(judge: Answer, keel: Answer, allWords: boolean): string[] {
  const [theirs, ours] = [masked(judge.body), masked(keel.body)];
  const [theyAccept, weAccept] = [judge, keel].map(({ code }) => code >= 200 && code < 300);
  if (theyAccept !== weAccept)
    return [weAccept ? `accepts: ${judge.code} ${summary(theirs)}` : `refuses: ${keel.code} ${summary(ours)}`];
  if (judge.code !== keel.code || (!weAccept && theirs.reason !== ours.reason)) {
    return [`code: ${keel.code} ${ours.reason}, not ${judge.code} ${theirs.reason} ${summary(theirs)}`];
  }
  if (!weAccept) {
    const causes = classed('causes', unequalSets(causesOf(theirs), causesOf(ours)));
    const wordsOf = allWords ? messagesOf : matchedIn;
    return causes.length > 0 ? causes : classed('words', unequalSets(wordsOf(theirs), wordsOf(ours)));
  }
  const warnings = classed('warnings', unequalSets(judge.warnings, keel.warnings));
  if (theirs.kind !== ours.kind) return [`object: a ${ours.kind}, not a ${theirs.kind}`];
  if (theirs.kind === 'Table') return [...classed('table', unequal(cellsOf(theirs), cellsOf(ours), '')), ...warnings];
  const [[theirObject, theirManaged], [ourObject, ourManaged]] = [split(theirs), split(ours)];
  return [
    ...classed('object', unequal(theirObject, ourObject, '')),
    ...classed('managed', unequal(theirManaged, ourManaged, '')),
    ...warnings,
  ];
}
