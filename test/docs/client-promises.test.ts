/** The numbered promises of docs/reference/client-promises.md, and the tests that carry their numbers. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { REPO_ROOT } from '../support/programs/binaries.js';

const read = (path: string) => readFileSync(join(REPO_ROOT, path), 'utf8');

test('each promise of the client has one number and a test, and each number in a title is a promise', () => {
  const promises = read('docs/reference/client-promises.md').match(/(?<=\*\*)[A-Z]\d+(?=\*\* )/g) ?? [];
  const files = readdirSync(join(REPO_ROOT, 'test/client'), { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith('.test.ts') && !name.endsWith('.long.test.ts'))
    .map((name) => `test/client/${name}`);
  const cited = [...files, 'test/faults/helpers.test.ts']
    .flatMap((file) => read(file).match(/(?<= \()[A-Z]\d+(, [A-Z]\d+)*(?=\)['"],)/g) ?? [])
    .flatMap((numbers) => numbers.split(', '));
  expect([...new Set(cited)].sort()).toEqual([...promises].sort());
});
