// A process of the application in haproxy.test.ts. It reads its secrets from the current folder, and prints what happens.
import { readFile } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { KeelClient } from 'keel/client';

const [name, endpoint] = process.argv.slice(2);
const file = (path) => () => readFile(path, 'utf8');
const client = new KeelClient({
  endpoints: new URL(endpoint),
  tls: { ca: file('ca.pem'), cert: file('app.pem'), key: file('app.key'), servername: 'store.example' },
  auth: { name: 'app', password: file('password') },
  // A busy machine may need long to start HAProxy and the processes.
  requestTimeoutMs: 60_000,
});
const app = client.namespace('app/');
const stop = new AbortController();
const options = { signal: stop.signal, ttl: 30 };
process.once('SIGTERM', async () => {
  stop.abort();
  await client.close();
});

const registration = await app.register(`up/${name}`, '', { ttl: 30 });
registration.on('lost', () => console.log('trouble: the registration is lost'));
const settings = await app.namespace('settings/').text().live();
settings.on('change', (key, value) => console.log(`sees ${key}=${value}`));

async function lead({ signal }) {
  console.log('leads');
  await sleep(2 ** 30, null, { signal });
}

/** Reads and writes in two steps, so that only the lock keeps increments from being lost. */
async function count(lock) {
  const counter = app.json();
  const next = ((await counter.get('counter')) ?? 0) + 1;
  await counter.put('counter', next, { guard: lock.guard() });
  console.log(`counts ${next}`);
}

async function repeat(task) {
  while (!stop.signal.aborted) {
    await task().catch((err) => {
      // A write that was under way to the member that is cut off may time out.
      if (!stop.signal.aborted && !err.mayHaveHappened) console.log(`trouble: ${err.code} ${err.message}`);
    });
    await sleep(300);
  }
}

await Promise.all([
  repeat(() => app.withLeadership('leader', name, lead, options)),
  repeat(() => app.withLock('lock', count, options)),
]);
