// One leader among programs. Start `node examples/election.mjs NAME` several times, and end the one that leads.
import { setTimeout as sleep } from 'node:timers/promises';
import { KeelClient } from 'keel/client';

const endpoints = process.env.ENDPOINTS ?? '127.0.0.1:2379,127.0.0.1:22379,127.0.0.1:32379';
const client = new KeelClient({ endpoints });
const name = process.argv[2] ?? 'anonymous';

async function lead({ signal }) {
  for (;;) await sleep(500, null, { signal }).then(() => console.log(name, 'leads'));
}
for (;;) {
  await client.withLeadership('leaders/report', name, lead, { ttl: 5 }).catch((err) => console.log(err.message));
  await sleep(1000);
}
