/** No test is lost between the gate and the release check, and the pages name parts that exist. */
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { leftOutFiles } from '../support/vitest/file-tiers.js';
import { root } from './house.js';

const read = (path: string) => readFileSync(join(root, path), 'utf8');
const filesIn = (directory: string) =>
  readdirSync(join(root, directory), { recursive: true, encoding: 'utf8' }).map((file) => file.replaceAll('\\', '/'));

const PRINT_PARTS =
  "import('./scripts/release-check/parts.mjs').then(({ PARTS }) => console.log(JSON.stringify(PARTS)))";
const parts: { name: string; steps: string[]; isFurther?: boolean }[] = JSON.parse(
  execFileSync(process.execPath, ['-e', PRINT_PARTS], { cwd: root, encoding: 'utf8' }),
);
const names = parts.map(({ name }) => name);
const steps = parts.flatMap((part) => part.steps);
const testFiles = filesIn('test')
  .filter((file) => file.endsWith('.test.ts'))
  .map((file) => `test/${file}`);

function runsAllOf(file: string, step: string): boolean {
  const words = step.split(' ');
  const isChosen = words.some((word) => word.startsWith('test/') && file.startsWith(word));
  return words.includes('test:all') && isChosen && !words.includes(`--exclude=${file}`);
}

/** Returns the rows of the table under a heading, as lists of cells. */
function rowsUnder(heading: string, page: string): string[][] {
  const section = read(page).split(`${heading}\n`)[1]!.split('\n#')[0]!;
  const lines = section.split('\n').filter((line) => line.startsWith('| '));
  return lines.slice(1).map((line) => line.split('|').slice(1, -1));
}

const quotedIn = (cell: string) => [...cell.matchAll(/`([^`]+)`/g)].map(([, name]) => name!);

test('each test file belongs to a part of the release check that runs all of its tests', () => {
  expect(testFiles.length).toBeGreaterThan(900);
  expect(testFiles.filter((file) => !steps.some((step) => runsAllOf(file, step)))).toEqual([]);
});

test('each suite belongs to the gate or to a part of the release check', () => {
  const scripts: Record<string, string> = JSON.parse(read('package.json')).scripts;
  const calls = [read('.ci/run'), ...steps].join('\n').matchAll(/npm run (?:--silent )?(\S+)(?: -- (\S+))?/g);
  const started = [...calls].map(([, script, first]) => `${scripts[script!]} ${first}`.split(' '));
  const startedSuites = started.filter((words) => words[1] === 'scripts/suite.mjs').map((words) => words[2]);
  const suites = filesIn('test/suites').flatMap((file) => /^([\w-]+)-main\.ts$/.exec(file)?.[1] ?? []);
  expect(new Set(startedSuites)).toEqual(new Set(suites));
});

test('the parts have different names, and name only files that exist', () => {
  expect(names).toEqual([...new Set(names)]);
  const paths = steps.flatMap((step) => step.match(/\btest\/\S+/g) ?? []);
  expect(paths.filter((path) => !existsSync(join(root, path)))).toEqual([]);
});

test('each file of the gate exists, and is loaded among the extended tests', () => {
  const listed = read('.ci/tests').match(/^[^#\s]+/gm)!;
  const leftOut = leftOutFiles('extended');
  expect(listed.filter((file) => !testFiles.includes(file) || leftOut.includes(file))).toEqual([]);
});

test('test/README.md gives each directory of src/ the parts that a change to it needs', () => {
  const rows = rowsUnder('## Which tests a change needs', 'test/README.md');
  const mapped = rows.flatMap(([directories]) => quotedIn(directories!));
  const directoriesIn = (parent: string) =>
    readdirSync(join(root, 'src', parent), { withFileTypes: true })
      .filter((entry) => entry.isDirectory())
      .map(({ name }) => `${parent}${name}/`);
  // A directory may have one row, or a row for each directory in it.
  const unmapped = directoriesIn('')
    .filter((directory) => !mapped.includes(directory))
    .flatMap((directory) => (mapped.some((path) => path.startsWith(directory)) ? directoriesIn(directory) : directory))
    .filter((directory) => !mapped.includes(directory));
  expect(unmapped).toEqual([]);
  expect(mapped.filter((directory) => !existsSync(join(root, 'src', directory)))).toEqual([]);
  expect(names).toEqual(expect.arrayContaining(rows.flatMap(([, needed]) => quotedIn(needed!))));
});

const TESTED = 'docs/internals/tested.md';
const ownParts = parts.filter(({ isFurther }) => !isFurther).map(({ name }) => name);
const allPassed = Object.fromEntries(ownParts.map((name) => [name, {}]));

/** Generates tested.md for version 1.2.3. Each record is a pass of that version, except for the fields that are given. */
function pageWith(records: Record<string, object>, before = read(TESTED)): string {
  const copy = mkdtempSync(join(tmpdir(), 'keel-records-'));
  onTestFinished(() => rmSync(copy, { recursive: true }));
  const write = (path: string, text: string): void => {
    mkdirSync(dirname(join(copy, path)), { recursive: true });
    writeFileSync(join(copy, path), text);
  };
  write('package.json', '{ "version": "1.2.3" }');
  write(TESTED, before);
  const pass = { version: '1.2.3', commit: 'abcd', source: 'same', result: 'passed', reason: '', knownFailures: [] };
  for (const [part, fields] of Object.entries(records))
    write(`test/records/${part}.json`, JSON.stringify({ part, ...pass, ...fields }));
  const PRINT_PAGE = `import('./scripts/release-check/tested-page.mjs').then((m) => process.stdout.write(m.withResults(process.argv[1])))`;
  return execFileSync(process.execPath, ['-e', PRINT_PAGE, copy], { cwd: root, encoding: 'utf8' });
}

const RESULT_LINE = /^\*\*The release check .*/m;

function resultWith(records: Record<string, object>, before?: string) {
  const [line] = RESULT_LINE.exec(pageWith(records, before))!;
  const namesAfter = (words: string) => quotedIn(line.split(words)[1]?.split('.')[0] ?? '');
  return {
    line,
    passed: namesAfter('These parts passed:'),
    failed: namesAfter('These parts failed:'),
    notRun: namesAfter('These parts did not run on it:'),
  };
}

test('the result in tested.md comes from the records, whatever the page said before', () => {
  const boasting = read(TESTED).replace(RESULT_LINE, '**The release check has passed.** These parts passed: `gate`.');
  const result = resultWith({}, boasting);
  expect(result).toMatchObject({ passed: [], failed: [], notRun: names });
  expect(result.line).toContain('**The release check has not passed on 1.2.3.**');
});

test('the records change one line of tested.md, and add no commit to it', () => {
  const page = pageWith(allPassed);
  expect(page.replace(RESULT_LINE, '')).toBe(read(TESTED).replace(RESULT_LINE, ''));
  expect(page).not.toContain('abcd');
});

test('tested.md says that the release check has passed only if all its parts passed on one source of this version', () => {
  expect(resultWith(allPassed).line).toContain('**The release check has passed on 1.2.3.**');
  const { faults: _, ...withoutFaults } = allPassed;
  const onOldVersion = Object.fromEntries(ownParts.map((name) => [name, { version: '1.2.2' }]));
  const spoiled = [{ source: 'other' }, { result: 'failed' }].map((faults) => ({ ...allPassed, faults }));
  for (const records of [withoutFaults, onOldVersion, ...spoiled])
    expect(resultWith(records).line).toContain('**The release check has not passed on 1.2.3');
});

test('tested.md names each part once, and counts a further part on any source of this version', () => {
  const { line, passed, failed, notRun } = resultWith({
    ...allPassed,
    hosts: { source: 'other' },
    slips: { result: 'failed' },
    chart: { version: '1.2.2' },
    guest: { version: '1.2.2', result: 'failed' },
  });
  expect({ passed, failed }).toEqual({ passed: [...ownParts, 'hosts'], failed: ['slips'] });
  expect([...passed, ...failed, ...notRun].sort()).toEqual([...names].sort());
  expect(line).toContain('**The release check has passed on 1.2.3, but a further part has failed.**');
});

test('tested.md shows known failures and second tries', () => {
  const { line } = resultWith({
    ui: { knownFailures: [{}, {}] },
    kube: { reason: 'REPEATED: a test' },
    hosts: { knownFailures: [{}], hasFailedBefore: true },
    slips: { result: 'failed', hasFailedBefore: true },
  });
  expect(line).toContain(
    '`kube` (on a second try), `ui` (2 known failures), `hosts` (1 known failure, on a second try).',
  );
  expect(line).toContain('These parts failed: `slips`.');
});

test('each claim outside the gate names a part of the release check', () => {
  const needed = rowsUnder('## Checked for a release', TESTED).map((cells) => quotedIn(cells.at(-1)!));
  expect(needed.length).toBeGreaterThan(15);
  expect(needed.filter((own) => own.length === 0)).toEqual([]);
  expect(names).toEqual(expect.arrayContaining(needed.flat()));
});
