/**
 * Makes calls with the library of one release, in a process of its own, and answers with what each call did.
 * The message is { root, endpoint, probes, limitMs }, and a probe is { call, options }.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';

const pairs = (kvs) => kvs.map(({ key, value }) => `${key}=${value}`);

async function all(iterable) {
  const items = [];
  for await (const item of iterable) items.push(item);
  return items;
}

/** Each call gets a client, the key `k` and the library. The keys `k`, `k1` and `k2` exist. */
const CLIENT_CALLS = {
  KeelClient: async (client, k) => pairs((await client.get(k)).kvs),
  tls: (client, _, tls, { KeelClient }) => new KeelClient({ endpoints: client.endpoints, tls }).close(),
  async get(client, k, options) {
    const { kvs, count, more } = await client.get(k, options);
    return { kvs: pairs(kvs), count, more };
  },
  put: async (client, k, options) => `${(await client.put(k, 'new', options)).prevKv?.value}`,
  async delete(client, k, options) {
    const { deleted, prevKvs } = await client.delete(k, options);
    return { deleted, prevKvs: pairs(prevKvs) };
  },
  txn: async (client, k, options, { Op }) => (await client.txn({ success: [Op.put(k, 'new')] }, options)).succeeded,
  'Op.get': async (client, k, options, { Op }) =>
    pairs((await client.txn({ success: [Op.get(k, options)] })).responses[0].kvs),
  Compare: async (client, k, options, { Compare }) =>
    (await client.txn({ compare: [Compare.value(k, '=', 'old', options)] })).succeeded,
  async watch(client, k, options) {
    const watch = client.watch(k, options);
    await watch.created();
    await client.put(`${k}1`, 'new');
    await client.put(k, 'new');
    for await (const { events } of watch) if (events[0]) return `${events[0].kv.key} was ${events[0].prevKv?.value}`;
  },
  'lease.grant': async (client, _, options) => (await client.lease.grant(60, options)).ttl,
  async 'lease.keepAlive'(client, _, options) {
    const renewals = client.lease.keepAlive((await client.lease.grant(60)).id, options);
    return await new Promise((resolve, reject) => renewals.on('renewed', ({ ttl }) => resolve(ttl)).on('lost', reject));
  },
  memberList: async (client, _, options) => (await client.cluster.memberList(options)).members.length,
  status: async (client, _, { endpoint }) => (await client.maintenance.status(endpoint)).isLearner,
  snapshot: async (client, _, { endpoint }) => (await client.maintenance.snapshot(endpoint).next()).done,
  async 'Session.open'(client, _, options, { Session }) {
    return (await client.lease.timeToLive((await Session.open(client, options)).lease)).grantedTtl;
  },
  withLock: (client, k, options) => client.withLock(`lock${k}`, () => 'held', options),
  register: (client, k, options) => client.register(k, 'new', options).then((registration) => registration.close()),
  scan: async (client, k, options) => pairs(await all(client.scan(k, options))),
  'text.get': (client, k, options) => client.text().get(k, options),
  update: (client, k, options) => client.text().update(k, (old) => `${old}er`, options),
  stm: (client, k, options) => client.text().stm(async (tx) => tx.put(`${k}1`, await tx.get(k)), options),
};

let probesMade = 0;
/** The client without options, which all probes share. */
let plain;

async function callClient(load, endpoint, { call, options }) {
  const library = await load('client/index.js');
  const { KeelClient, Op } = library;
  const k = `${process.pid}-${probesMade++}/k`;
  const { otherEndpoint, ...ofClient } = call === 'KeelClient' ? options : {};
  const endpoints = call === 'KeelClient' && 'otherEndpoint' in options ? [endpoint, otherEndpoint] : [endpoint];
  plain ??= new KeelClient({ endpoints: endpoint });
  let client = plain;
  try {
    await plain.txn({ success: [Op.put(k, 'old'), Op.put(`${k}1`, 'one'), Op.put(`${k}2`, 'two')] });
    if (call === 'KeelClient') client = new KeelClient({ endpoints, ...ofClient });
    const result = await CLIENT_CALLS[call](client, k, options, library);
    const stored = pairs((await plain.get(k, { prefix: true })).kvs);
    return JSON.stringify({ result, stored }).replaceAll(k, 'k');
  } finally {
    if (client !== plain) await client.close();
  }
}

async function startMember(load, { config, ...options }) {
  const dataDir = mkdtempSync(join(tmpdir(), 'keel-probe-'));
  const anyPort = ['http://127.0.0.1:0'];
  try {
    const { startMember } = await load('index.js');
    const own = { config: { dataDir, ...config }, listenClientUrls: anyPort, listenPeerUrls: anyPort };
    await (await startMember({ ...own, ...options })).stop();
    return 'started';
  } finally {
    rmSync(dataDir, { recursive: true, force: true });
  }
}

async function startTestCluster(load, options) {
  const cluster = await (await load('testing/index.js')).startTestCluster(options);
  await cluster.stop();
  return `${cluster.members.length} started`;
}

process.once('disconnect', () => process.exit());
process.once('message', async ({ root, endpoint, probes, limitMs }) => {
  const load = (file) => import(pathToFileURL(join(root, 'dist', file)).href);
  const make = (probe) => {
    if (probe.call === 'startMember') return startMember(load, probe.options);
    if (probe.call === 'startTestCluster') return startTestCluster(load, probe.options);
    return callClient(load, endpoint, probe);
  };
  const outcomes = [];
  for (const probe of probes) {
    const crashed = new Promise((_, reject) =>
      process.removeAllListeners('uncaughtException').on('uncaughtException', reject),
    );
    const late = sleep(limitMs).then(() => Promise.reject(new Error('the call hangs')));
    outcomes.push(
      await Promise.race([make(probe), crashed, late]).then(
        (result) => ({ result }),
        (err) => ({ error: `${err?.message}` }),
      ),
    );
  }
  process.send(outcomes, () => process.exit());
});
