/** Holds a lock and a watch at the first of the endpoints in the arguments, whose member is then killed. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { KeelClient } from 'small-package';

const endpoints = process.argv.slice(2);
const ca = readFileSync('ca.pem');

for (const [tls, refusal] of [
  [{ ca: readFileSync('stranger/ca.pem') }, /unknown authority/],
  [{ ca, servername: 'other.example' }, /other\.example/],
]) {
  const refused = new KeelClient({ endpoints: endpoints[0], tls, requestTimeoutMs: 2000 });
  // On a busy machine, a call may time out before the first handshake has ended.
  for (let message = ''; !refusal.test(message); ) {
    message = await refused.get('a').then(() => assert.fail('a wrong certificate was accepted'), (err) => err.message);
  }
  await refused.close();
}

const client = new KeelClient({ endpoints: endpoints[0], tls: { ca }, requestTimeoutMs: 60_000 });
const own = client.namespace(`${process.pid}/`);
const watch = own.watch('key');
await watch.created();
await own.withLock(['a', 'b'], async (lock) => {
  client.setEndpoints(endpoints);
  console.log('holding');
  await once(watch, 'interrupted');
  const value = 'x'.repeat(500_000);
  assert.ok(await own.once('job', 1, () => own.put('key', value, { guard: lock.guard() })));
  const [{ kv }] = await once(watch, 'event');
  assert.equal(`${kv.value}`, value);
}, { ttl: 60 });
await client.close();
console.log('done');
