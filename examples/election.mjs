// One leader among programs. Start `node examples/election.mjs NAME` several times, and end the one that leads.
import { setTimeout as sleep } from 'node:timers/promises';
import { KeelClient } from 'keel/client';

const endpoints = process.env.ENDPOINTS ?? '127.0.0.1:2379,127.0.0.1:22379,127.0.0.1:32379';
const client = new KeelClient({ endpoints });
const name = process.argv[2] ?? 'anonymous';

async function lead({ signal }) {
  for (;;) await sleep(500, null, { signal }).then(() => console.log(name, 'leads'));
}
// At a shutdown the leadership is released, so that the next leader need not wait for the TTL.
const stop = new AbortController();
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => stop.abort());
while (!stop.signal.aborted) {
  try {
    await client.withLeadership('leaders/report', name, lead, { ttl: 5, signal: stop.signal });
  } catch (err) {
    if (stop.signal.aborted) break;
    console.log(err.message);
    await sleep(1000);
  }
}
await client.close();
