// @module-tag extended
/** The commands of the pages that take long, or need another program: see commands.test.ts. */
import { expect, test } from 'vitest';
import { LONG_PAGES, stepsOf } from '../support/docs/docs.js';
import { run } from '../support/docs/docs-shell.js';
import { needs } from '../support/vitest/tiers.js';
import { withRepeats } from './runbook-repeats.js';

for (const [page, needed] of LONG_PAGES) {
  const options = { ...needs(...needed), timeout: 300_000 };
  test(`the commands of ${page} do what it says`, options, async () => {
    const steps = stepsOf(page);
    expect(steps.length).toBeGreaterThan(3);
    await run(page === 'docs/store/runbook.md' ? withRepeats(steps) : steps);
  });
}
