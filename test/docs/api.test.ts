/** docs/reference/api.md is generated from the doc comments, and `npm run generate -- --check` keeps it equal to them. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { REPO_ROOT } from '../support/programs/binaries.js';

const sections = readFileSync(join(REPO_ROOT, 'docs/reference/api.md'), 'utf8').split(/^## /m);
const lines = sections.find((section) => section.startsWith('keel/client\n'))?.split('\n') ?? [];

test.each([
  ['export', /^- `/],
  ['method', /^ {2}- `(?!constructor)\w+[(<]/],
])('every %s of keel/client has a description', (_, pattern) => {
  const entries = lines.filter((line) => pattern.test(line));
  expect(entries.length).toBeGreaterThan(50);
  expect(entries.filter((line) => !/^ *- `[^`]+`: \S/.test(line))).toEqual([]);
});

test('the reference has each value that keel exports', async () => {
  const section = sections.find((text) => text.startsWith('keel\n'))!;
  const names = Object.keys(await import('../../src/index.js'));
  expect(names.filter((name) => !new RegExp(`(class|const|function) ${name}\\b`).test(section))).toEqual([]);
});
