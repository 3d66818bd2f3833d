/** A program with one client of the npm package etcd3: load.mjs NAME ENDPOINTS SECONDS RATE [CA-FILE], see test/suites/README.md. */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { Etcd3, EtcdLockFailedError } from 'etcd3';

const [name, endpoints, secondsText, rateText, caFile] = process.argv.slice(2);
const [seconds, rate] = [Number(secondsText), Number(rateText)];
const TIMEOUT_MS = 20_000;

const client = new Etcd3({
  hosts: endpoints.split(',').map((endpoint) => `${caFile ? 'https' : 'http'}://${endpoint}`),
  ...(caFile ? { credentials: { rootCertificate: readFileSync(caFile) } } : {}),
  defaultCallOptions: ({ isStream }) => (isStream ? {} : { deadline: Date.now() + TIMEOUT_MS }),
});

async function call(what, act) {
  const [at, began] = [Date.now(), performance.now()];
  let problem = '';
  let timer;
  // Streams have no deadline of their own.
  const late = new Promise((_, reject) => {
    timer = setTimeout(() => reject(new Error('no answer in time')), TIMEOUT_MS);
  });
  try {
    await Promise.race([act(), late]);
  } catch (error) {
    problem = String(error).replaceAll('\n', ' ');
  } finally {
    clearTimeout(timer);
  }
  process.stdout.write(`${what} ${at} ${(performance.now() - began).toFixed(3)} ${problem}\n`);
}

/** Does the same again and again, without a pause or at the rate. */
async function worker(what, act) {
  const end = performance.now() + seconds * 1000;
  while (performance.now() < end) {
    const next = performance.now() + (rate > 0 ? 1000 / rate : 0);
    await call(what, act);
    const pause = next - performance.now();
    if (pause > 0) await sleep(pause);
  }
}

function expect(isRight, text) {
  if (!isRight) throw new Error(`wrong answer: ${text}`);
}

async function read(key, size) {
  const value = await client.get(key).buffer();
  expect(value?.length === size, key);
}

async function transaction() {
  const key = `${name}/counter`;
  const { kvs } = await client.get(key).exec();
  const [count, revision] = kvs.length > 0 ? [Number(kvs[0].value), kvs[0].mod_revision] : [0, 0];
  const done = await client
    .if(key, 'Mod', '==', revision)
    .then(client.put(key).value(count + 1), client.get(key))
    .else(client.get(key))
    .commit();
  expect(done.succeeded && done.responses.length === 2, `nobody else writes ${key}`);
}

async function watch(key) {
  const value = String(performance.now());
  // A member may be behind: without a revision the watch could begin with the last write.
  const { header } = await client.get(key).exec();
  const watcher = await client
    .watch()
    .key(key)
    .startRevision(String(Number(header.revision) + 1))
    .create();
  try {
    const event = once(watcher, 'put', { signal: AbortSignal.timeout(TIMEOUT_MS) });
    const [[seen]] = await Promise.all([event, client.put(key).value(value)]);
    expect(String(seen.value) === value, `${key} became ${value}, the watch says ${seen.value}`);
  } finally {
    await watcher.cancel();
  }
}

async function lease() {
  const granted = client.lease(30, { autoKeepAlive: false });
  const key = `${name}/leased`;
  await granted.put(key).value('');
  await granted.keepaliveOnce();
  await granted.revoke();
  expect((await client.get(key)) === null, `${key} outlived its lease`);
}

let holders = 0;

/** Tries again where another holds the lock: this client does not wait in a queue. */
async function lock() {
  for (;;) {
    try {
      return await client
        .lock(`${name}/lock`)
        .ttl(10)
        .do(async () => {
          try {
            expect(++holders === 1, 'two hold the lock');
            await client.put(`${name}/guarded`).value('x');
          } finally {
            holders--;
          }
        });
    } catch (error) {
      if (!(error instanceof EtcdLockFailedError)) throw error;
      await sleep(5);
    }
  }
}

// This client closes its connections whenever its last watcher ends, under the calls that use them; so one stays.
await client.watch().key(`${name}/lasting`).create();

const workers = [];
for (const size of [1, 1 << 10, 8 << 10, 64 << 10, 1 << 20]) {
  const key = `${name}/size/${size}`;
  await call('write', () => client.put(key).value(Buffer.alloc(size, 'x')));
  workers.push(worker('read', () => read(key, size)));
}
for (const i of [0, 1, 2]) {
  workers.push(worker('write', () => client.put(`${name}/write/${i}`).value('x'.repeat(100))));
}
workers.push(worker('transaction', transaction));
for (const i of [0, 1]) workers.push(worker('watch', () => watch(`${name}/watch/${i}`)));
workers.push(worker('lease', lease));
const held = client.lease(60);
await held.grant();
workers.push(
  worker('keep-alive', async () => {
    const { TTL } = await held.keepaliveOnce();
    expect(TTL === '60', `${TTL} s are left`);
  }),
);
workers.push(worker('lock', lock), worker('lock', lock));
await Promise.all(workers);
client.close();
process.exit();
