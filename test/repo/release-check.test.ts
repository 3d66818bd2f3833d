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

test('a result in tested.md comes from its record, whatever the page said before', () => {
  const copy = mkdtempSync(join(tmpdir(), 'keel-records-'));
  onTestFinished(() => rmSync(copy, { recursive: true }));
  const write = (path: string, text: string): void => {
    mkdirSync(dirname(join(copy, path)), { recursive: true });
    writeFileSync(join(copy, path), text);
  };
  const record = (part: string, result: string, source = 'same'): void => {
    const knownFailures = part === 'ui' ? [{}, {}] : [];
    const fields = { part, version: '1.2.3', commit: 'abcd', source, result, reason: '', knownFailures };
    write(`test/records/${part}.json`, JSON.stringify(fields));
  };
  const PRINT_PAGE = `import('./scripts/release-check/tested-page.mjs').then((m) => console.log(m.withResults(process.argv[1])))`;
  const page = () => execFileSync(process.execPath, ['-e', PRINT_PAGE, copy], { cwd: root, encoding: 'utf8' });
  write('docs/internals/tested.md', read('docs/internals/tested.md').replaceAll('no record', 'passed'));
  expect(page().match(/^(\||\*\*).*\bpassed\b.*/gm)).toBe(null);

  for (const { name } of parts.filter(({ isFurther }) => !isFurther)) record(name, 'passed');
  expect(page()).toContain('**The release check has passed on 1.2.3, at commit abcd.**');
  expect(page()).toContain('| `ui` | passed on 1.2.3 at abcd, with 2 known failures |');
  record('kill', 'failed');
  expect(page()).toContain('`kill` failed on 1.2.3 at abcd');
  record('faults', 'passed', 'other');
  expect(page()).not.toContain('check has passed');
  record('faults', 'failed');
  expect(page()).not.toContain('check has passed');
  expect(page()).toContain('| `faults` | failed on 1.2.3 at abcd |');
});

test('each claim outside the gate names a part of the release check, or says that it has none', () => {
  const rows = rowsUnder('## Checked for a release', 'docs/internals/tested.md');
  expect(rows.length).toBeGreaterThan(20);
  const cells = rows.map((cells) => cells[2]!.trim());
  expect(cells.filter((cell) => cell !== 'none' && quotedIn(cell).length === 0)).toEqual([]);
  expect(names).toEqual(expect.arrayContaining(cells.flatMap(quotedIn)));
});
