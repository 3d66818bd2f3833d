/** `keel ui` shows a real etcd, whose members know nothing of the page. */
import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { expect, test } from 'vitest';
import { Browser } from '../support/clients/browser.js';
import { KEEL_PROGRAM } from '../support/programs/binaries.js';
import { runKeelctl } from '../support/programs/ctl.js';
import { withCluster } from '../support/servers/cluster.js';
import { PATIENCE_MS } from '../support/time/until.js';
import { needs } from '../support/vitest/tiers.js';

const WAIT = { timeout: PATIENCE_MS };

test(
  'keel ui shows the keys and members of a real etcd, and puts a deleted key back',
  needs('chromium', 'etcd'),
  async () => {
    await withCluster({ kind: 'etcd' }, async (cluster) => {
      const leader = await cluster.leader();
      const ui = spawn(process.execPath, [KEEL_PROGRAM, 'ui', `http://${cluster.member(leader).endpoint}`]);
      const browser = await Browser.start();
      try {
        let url = '';
        for await (const line of createInterface({ input: ui.stdout })) {
          url = /open (.*)/.exec(line)?.[1] ?? '';
          break;
        }
        const page = await browser.open(url);
        await page.getByText(`${leader} leads, all 3 members are well`).waitFor(WAIT);
        const ctl = (...args: string[]) => runKeelctl({ args: ['--endpoints', cluster.endpoints.join(','), ...args] });
        await ctl('put', '/seen', 'from far');
        await page.getByRole('button', { name: '/seen from far' }).waitFor(WAIT);
        await ctl('del', '/seen');
        await ctl('compaction', '2');
        await page.getByRole('button', { name: 'Deletions' }).click();
        await page.getByText('The history before revision 2 was compacted.').waitFor(WAIT);
        for (const name of ['deleted /seen', 'rev 2 from far', 'Put back this version', /^Put back$/]) {
          await page.getByRole('button', { name }).click(WAIT);
        }
        await expect.poll(async () => (await ctl('get', '/seen')).out).toBe('/seen\nfrom far\n');
        await page.getByRole('button', { name: 'Top' }).click();
        await page.getByText('This view needs Keel').waitFor(WAIT);
        await cluster.kill9(leader);
        await page.getByText(new RegExp(`^m\\d leads, ${leader} not responding$`)).waitFor(WAIT);
        expect(browser.errors).toEqual([]);
      } finally {
        ui.kill();
        await browser.close();
      }
    });
  },
);
