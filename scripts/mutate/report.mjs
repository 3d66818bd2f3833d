import { readFileSync } from 'node:fs';
import { relative } from 'node:path';

/** Stryker's statuses. A mutant that breaks the test process, as by an uncaught exception, is a RuntimeError. */
const FOUND = ['Killed', 'Timeout', 'RuntimeError'];
const MISSED = { Survived: 'survived', NoCoverage: 'no test runs it' };

/** Lists the mutants that no test found. */
export function survivors(mutants) {
  return mutants
    .filter(({ status }) => status in MISSED)
    .sort((a, b) => a.fileName.localeCompare(b.fileName) || a.location.start.line - b.location.start.line)
    .map(describe)
    .join('');
}

/** Lists the share that was found in each path. */
export function scores(results) {
  const all = { path: 'in all', mutants: results.flatMap(({ mutants }) => mutants) };
  return [...results, ...(results.length > 1 ? [all] : [])].map(score).join('');
}

function describe({ fileName, location: { start, end }, replacement, status }) {
  const lines = readFileSync(fileName, 'utf8')
    .split('\n')
    .slice(start.line - 1, end.line);
  lines.push(lines.pop().slice(0, end.column - 1));
  const short = (code) => code.replace(/\s+/g, ' ').replace(/(?<=^.{120}).+/, '...');
  const place = `${relative('.', fileName)}:${start.line}:${start.column}`;
  return `${place} ${MISSED[status]}\n  - ${short(lines.join('\n').slice(start.column - 1))}\n  + ${short(replacement)}\n`;
}

function score({ path, mutants }) {
  const found = mutants.filter(({ status }) => FOUND.includes(status)).length;
  const tried = found + mutants.filter(({ status }) => status in MISSED).length;
  const share = tried === 0 ? '' : ` (${Math.floor((100 * found) / tried)} %)`;
  return `${path}: ${found} of ${tried} mutants found${share}\n`;
}
