import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { pages } from '../support/docs/docs.js';
import { REPO_ROOT } from '../support/programs/binaries.js';

/** Counts as `wc -w` does, so the bars of a table are words too. */
const wordsIn = (page: string): number => readFileSync(join(REPO_ROOT, page), 'utf8').match(/\S+/g)?.length ?? 0;

test('the manual without its reference has at most 60,000 words', () => {
  const manual = pages().filter((page) => page.startsWith('docs/') && !page.startsWith('docs/reference/'));
  expect(manual).toContain('docs/store/runbook.md');
  expect(manual.reduce((sum, page) => sum + wordsIn(page), 0)).toBeLessThanOrEqual(60_000);
});
