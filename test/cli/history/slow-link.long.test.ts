import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { connect, createServer } from 'node:net';
import { pipeline } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { describeStores } from '../../support/servers/stores.js';
import { Store } from './support/store.js';

const BYTES_PER_MS = 150;

async function* throttle(chunks: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  for await (const chunk of chunks) yield sleep(chunk.length / BYTES_PER_MS, chunk);
}

describeStores('undo over a slow link', (kind) => {
  const store = new Store({ kind });

  test('finishes a large plan although a full transaction takes longer than the timeout', async () => {
    await store.fill('/far/', 200, () => randomBytes(12_000));
    const wanted = await store.values('/far/');
    const revision = await store.deletePrefix('/far/');
    const memberPort = Number(store.cluster.endpoints.join().split(':').at(-1));
    await using link = createServer((client) =>
      pipeline(client, throttle, connect(memberPort, '127.0.0.1'), client, () => {}),
    );
    await once(link.listen(0, '127.0.0.1'), 'listening');

    const endpoint = `127.0.0.1:${(link.address() as AddressInfo).port}`;
    const env = { ETCDCTL_ENDPOINTS: endpoint, ETCDCTL_COMMAND_TIMEOUT: '5s' };
    expect(await store.ctl(`undo ${revision} --yes`, { env })).toMatchObject({ code: 0 });
    expect(await store.values('/far/')).toEqual(wanted);
  });
});
