/** Prints how long the store's page needs for a store of 200,000 keys. The aim is two seconds on a quiet machine. */
import { expect, onTestFinished, test } from 'vitest';
import { KeelClient, Op, Txn } from '../../src/client/index.js';
import { needs } from '../support/vitest/tiers.js';
import { StoreWorld } from './store-world.js';

const KEYS = 200_000;
const BATCH = 100;

/** The name of each key, and the row that the test waits for. */
const LAYOUTS: [string, (i: number) => string, string][] = [
  ['in one prefix', (i) => `/flat/${String(i).padStart(6, '0')}`, '/flat/200,000'],
  ['in 200 prefixes', (i) => `/app/${String(Math.floor(i / 1000)).padStart(3, '0')}/${i}`, '010/1,000'],
];

for (const kind of ['keel', 'etcd'] as const) {
  test.for(LAYOUTS)(
    `the page loads only a small part of 200,000 keys %s on ${kind}`,
    kind === 'etcd' ? needs('chromium', 'etcd') : needs('chromium'),
    async ([layout, keyOf, row]) => {
      const world = await StoreWorld.start({ kind, size: 1 });
      onTestFinished(() => world.stop());
      const client = new KeelClient({ endpoints: world.cluster.endpoints, requestTimeoutMs: 60_000 });
      onTestFinished(() => client.close());
      let written = 0;
      const fill = async (): Promise<void> => {
        while (written < KEYS) {
          const keys = Array.from({ length: BATCH }, () => keyOf(written++));
          await client.txn(Txn.if().do(...keys.map((key) => Op.put(key, 'x'.repeat(100)))));
        }
      };
      await Promise.all(Array.from({ length: 8 }, fill));

      const page = await world.open();
      const sinceLoad = async () => Math.round(await page.evaluate<number>('performance.now()'));
      await page.getByRole('treeitem').first().waitFor();
      const rowsMs = await sinceLoad();
      await page.getByRole('treeitem').filter({ hasText: row }).waitFor();
      await page.getByText('live', { exact: true }).waitFor();
      console.log(`${kind}, ${layout}: first rows after ${rowsMs} ms, live with counts after ${await sinceLoad()} ms`);
      const reads = "performance.getEntriesByType('resource').filter(({ name }) => name.endsWith('kv/range')).length";
      expect(await page.evaluate(reads)).toBeLessThan(200);
    },
  );
}
