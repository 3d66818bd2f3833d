/** The guided reading names functions, which a rename would leave behind. links.test.ts checks its links. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { REPO_ROOT } from '../support/programs/binaries.js';

const read = (path: string): string => readFileSync(join(REPO_ROOT, path), 'utf8');
const page = read('docs/internals/reading-the-core.md');

test('each function and class that the guided reading names is declared in the file that it names', () => {
  const named = [...page.matchAll(/`(#?\w+)` in \[[\w-]+\.ts\]\(\.\.\/\.\.\/(.+?)\)/g)];
  expect(named.length).toBeGreaterThan(30);
  const missing = named.filter(([, name, file = '']) => {
    const source = read(file);
    return !new RegExp(`^((export )?(function|class) |  )${name}( \\{|\\(.*(\\{|$))`, 'm').test(source);
  });
  expect(missing.map(([text]) => text)).toEqual([]);
});

test('the guided reading has at most 900 words', () => {
  expect(page.split(/\s+/).filter((word) => /\w/.test(word)).length).toBeLessThanOrEqual(900);
});
