// A lock around a function. With `npm start` running, start this twice: the two take turns.
import { setTimeout as sleep } from 'node:timers/promises';
import { KeelClient } from 'keel/client';

const endpoints = process.env.ENDPOINTS ?? '127.0.0.1:2379,127.0.0.1:22379,127.0.0.1:32379';
const client = new KeelClient({ endpoints });

for (let round = 0; round < 20; round++) {
  await client.withLock('locks/report', async ({ signal, token }) => {
    console.log('begins', token);
    await sleep(200, null, { signal });
    console.log('ends', token);
  });
}
await client.close();
