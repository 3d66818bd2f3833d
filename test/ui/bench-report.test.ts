/** The report of `keel bench` in a real browser. test/cli/keel/bench-puts.test.ts checks its charts. */
import { pathToFileURL } from 'node:url';
import { expect, onTestFinished, test } from 'vitest';
import { Browser } from '../support/clients/browser.js';
import { KEEL_PROGRAM } from '../support/programs/binaries.js';
import { runProgram } from '../support/programs/ctl.js';
import { Cluster } from '../support/servers/cluster.js';
import { needs } from '../support/vitest/tiers.js';

test('the report of keel bench shows the rate of puts, and charts', needs('chromium'), async () => {
  await using cluster = await Cluster.start({ size: 1 });
  const report = `${cluster.dir}/report.html`;
  const flags = [`--endpoints=${cluster.endpoints[0]}`, '--rate=50', '--duration=1s', `--report=${report}`];
  const { code, err } = await runProgram(process.execPath, { args: [KEEL_PROGRAM, 'bench', ...flags] }, 120_000);
  expect(code, err).toBe(0);

  const browser = await Browser.start();
  onTestFinished(() => browser.close());
  const page = await browser.open(pathToFileURL(report).href);
  expect(await page.textContent('h1')).toContain('puts/s');
  await page.locator('figure canvas').first().waitFor();
  expect(browser.errors).toEqual([]);
});
