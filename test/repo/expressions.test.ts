// @module-tag extended
/** No text that somebody sends may hold up a server: every expression of the sources is given long runs that end badly. */
import vm from 'node:vm';
import { expect, test } from 'vitest';
import { sourceFiles, walk } from './house.js';

const RUN = 30_000;
/** CPU time for all texts. Linear expressions take a few milliseconds, quadratic ones a second or more. */
const CPU_MS_MAX = 700;
const CHARACTERS = [...' /-0aA*.,=\\"_:\t\n@([{%<&#~+|;'];
const PAIRS = ['a.', '1s', 'a-', 'a,', 'a/', 'a=', 'a ', '1 ', '1.', '\\a', '--', '\n-', 'a:', '\r\n', 'a\n', ', '];

interface Expression {
  readonly where: string;
  readonly source: string;
  readonly flags: string;
}

/** Each once; without those that read what the operator has typed. */
function expressions(): Expression[] {
  const found = new Map<string, Expression>();
  for (const file of sourceFiles()) {
    if (/^src\/(cli\/|tools\/|base\/env\/gofail)/.test(file.path)) continue;
    walk(file, (node, line) => {
      const regex = node.regex as { pattern: string; flags: string } | undefined;
      if (node.type !== 'Literal' || !regex) return;
      // A sticky one looks at one place alone.
      const source = regex.flags.includes('y') ? `^(?:${regex.pattern})` : regex.pattern;
      const flags = regex.flags.replace(/[gy]/g, '');
      if (!found.has(`${source}/${flags}`))
        found.set(`${source}/${flags}`, { where: `${file.path}:${line()}`, source, flags });
    });
  }
  return [...found.values()];
}

const texts = [...CHARACTERS, ...PAIRS].flatMap((part) => {
  const run = part.repeat(RUN / part.length);
  return [`${run}\u0001`, `a${run}\u0001`];
});
const context = vm.createContext({ texts, tried: /x/ });
const TRY_ALL = new vm.Script('for (const text of texts) tried.test(text)');

function isSlow({ source, flags }: Expression): boolean {
  context.tried = new RegExp(source, flags);
  // Only wall time can interrupt an expression, so a run that got too little of the CPU is repeated with more time.
  for (let timeout = 2 * CPU_MS_MAX; ; timeout *= 2) {
    const before = process.cpuUsage();
    const hasEnded = endsWithin(timeout);
    if (process.cpuUsage(before).user / 1000 > CPU_MS_MAX) return true;
    if (hasEnded) return false;
  }
}

function endsWithin(timeout: number): boolean {
  try {
    TRY_ALL.runInContext(context, { timeout });
    return true;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ERR_SCRIPT_EXECUTION_TIMEOUT') return false;
    throw error;
  }
}

test('no regular expression in src takes more than linear time on hostile input', () => {
  const all = expressions();
  expect(all.length).toBeGreaterThan(200);
  expect(all.filter(isSlow).map(({ where, source }) => `${where}: /${source}/`)).toEqual([]);
});
