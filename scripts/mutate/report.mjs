import { readFileSync } from 'node:fs';
import { relative, resolve, sep } from 'node:path';

/** Stryker's statuses. A mutant that breaks the test process, as by an uncaught exception, is a RuntimeError. */
const FOUND = ['Killed', 'Timeout', 'RuntimeError'];
const MISSED = { Survived: 'survived', NoCoverage: 'no test runs it' };

/** Lists the mutants that no test found, and then the share that was found in each path. */
export function report(results, paths) {
  const tried = results.filter(({ status }) => FOUND.includes(status) || status in MISSED);
  const missed = tried
    .filter(({ status }) => status in MISSED)
    .sort((a, b) => a.fileName.localeCompare(b.fileName) || a.location.start.line - b.location.start.line);
  const isIn = (path) => (mutant) => (resolve(mutant.fileName) + sep).startsWith(resolve(path) + sep);
  const scores = paths.map((path) => score(path, tried.filter(isIn(path))));
  return [...missed.map(describe), ...scores, ...(paths.length > 1 ? [score('in all', tried)] : []), ''].join('\n');
}

function describe({ fileName, location: { start, end }, replacement, status }) {
  const lines = readFileSync(fileName, 'utf8')
    .split('\n')
    .slice(start.line - 1, end.line);
  lines.push(lines.pop().slice(0, end.column - 1));
  const short = (code) => code.replace(/\s+/g, ' ').replace(/(?<=^.{120}).+/, '...');
  const place = `${relative('.', fileName)}:${start.line}:${start.column}`;
  return `${place} ${MISSED[status]}\n  - ${short(lines.join('\n').slice(start.column - 1))}\n  + ${short(replacement)}`;
}

function score(name, mutants) {
  const found = mutants.filter(({ status }) => FOUND.includes(status)).length;
  const share = mutants.length === 0 ? '' : ` (${Math.floor((100 * found) / mutants.length)} %)`;
  return `${name}: ${found} of ${mutants.length} mutants found${share}`;
}
