// @module-tag extended
/**
 * Every command that a page tells its readers to give is given here, page by page, in the order of the page, in one shell
 * and an empty folder, with ports of our own for those of the page. Those that take long are in commands.long.test.ts.
 */

import { describe, expect, test } from 'vitest';
import { blocksOf, LONG_PAGES, PASTED_PAGES, pages, stepsOf } from '../support/docs/docs.js';
import { run } from '../support/docs/docs-shell.js';
import { missing } from '../support/programs/binaries.js';
import { skipFor } from '../support/vitest/tiers.js';

const lacking = missing('keel');

test.each(pages())('%s marks the kind of each code block', (page) => {
  for (const { line, language } of blocksOf(page)) expect(language, `${page}:${line}`).not.toBe('');
});

test.each([...PASTED_PAGES, 'docs/tutorial.md'])(
  'the commands of %s have no comments, which zsh takes for arguments',
  (page) => {
    const lines = blocksOf(page).flatMap(({ language, text }) => (language === 'sh' ? text.split('\n') : []));
    expect(lines.length).toBeGreaterThan(2);
    expect(lines.filter((line) => /(^|\s)#/.test(line))).toEqual([]);
  },
);

describe("the manual's commands", skipFor(lacking), () => {
  const elsewhere = new Set([...LONG_PAGES.keys(), ...PASTED_PAGES]);
  const runnable = pages().filter((page) => stepsOf(page).length > 0 && !elsewhere.has(page));
  test('the manual has tested commands on several pages', () => expect(runnable.length).toBeGreaterThan(1));
  test.each(runnable)('%s', async (page) => run(stepsOf(page)));
});
