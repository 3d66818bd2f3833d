/** `keel ui` shows a real etcd, whose members know nothing of the page. store-truth.test.ts runs on etcd as well. */
import { expect, onTestFinished, test } from 'vitest';
import { needs } from '../support/vitest/tiers.js';
import { StoreWorld } from './store-world.js';

test(
  'keel ui shows the keys and members of a real etcd, and puts a deleted key back',
  needs('chromium', 'etcd'),
  async () => {
    const world = await StoreWorld.start({ kind: 'etcd' });
    onTestFinished(() => world.stop());
    const leader = await world.cluster.leader();
    const page = await world.open('', leader);
    await page.getByText(`${leader} leads, all 3 members are well`).waitFor();
    await world.ctl('put', '/seen', 'from far');
    await page.getByRole('button', { name: '/seen from far' }).waitFor();
    await world.ctl('del', '/seen');
    await world.ctl('compaction', '2');
    await page.getByRole('button', { name: 'Deletions' }).click();
    await page.getByText('The history before revision 2 was compacted.').waitFor();
    for (const name of ['deleted /seen', 'rev 2 from far', 'Put back this version', /^Put back$/]) {
      await page.getByRole('button', { name }).click();
    }
    await expect.poll(() => world.ctl('get', '/seen')).toBe('/seen\nfrom far\n');
    await page.getByRole('button', { name: 'Top' }).click();
    await page.getByText('This view needs Keel').waitFor();
    await world.cluster.kill9(leader);
    await page.getByText(new RegExp(`^m\\d leads, ${leader} not responding$`)).waitFor();
    expect(world.browser.errors).toEqual([]);
  },
);
