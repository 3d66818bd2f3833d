/** `npm run suite -- tenants`: three tenants run away under quotas, and a fourth must notice nothing. */
import { deepStrictEqual, ok, strictEqual } from 'node:assert';
import { randomBytes } from 'node:crypto';
import { KeelClient, KeelError, Op } from '../../src/client/index.js';
import { runKeelctl } from '../support/programs/ctl.js';
import { Cluster } from '../support/servers/cluster.js';
import { sleep } from '../support/servers/member-process.js';
import { positive, suiteArgs } from './suite-args.js';

const USAGE = `usage: npm run suite -- tenants [--minutes N] [--no-quotas]

  --minutes N   how long the tenants run away, default 5
  --no-quotas   sets no quotas, which shows that the suite can fail

Three members have a store of 200 MB. The tenants write large keys, tiny keys and one key again and again, at all members. Another
tenant must have no failed write and keep ten minutes of history, and no alarm may be raised.
`;
const args = suiteArgs(USAGE, { minutes: { type: 'string', default: '5' }, 'no-quotas': { type: 'boolean' } });
const HISTORY_MS = 600_000;
/** By the manual's rule, the four tenants may take 4 * (2.5 * 2 MB + 1800 * 22 kB) = 178 MB. */
const QUOTA = ['--bytes=2MB', '--bytes-per-second=22kB'];

type Entry = [key: string, value: Buffer | string];
const large = randomBytes(50_000);
const RUNAWAYS: Record<string, (n: number) => Entry[]> = {
  large: (n) => [[`${n}`, large]],
  // Single puts would stay below the rate on a busy machine.
  tiny: (n) => Array.from({ length: 100 }, (_, i) => [(100 * n + i).toString(36), '']),
  overwrite: () => [['key', large]],
};

const cluster = await Cluster.start({ flags: ['--quota-backend-bytes=200000000', '--adaptive-compaction'] });
const clients = cluster.endpoints.map((endpoints) => new KeelClient({ endpoints }));
const ctl = async (...words: string[]): Promise<string> => {
  const { code, out, err } = await runKeelctl({ args: [`--endpoints=${cluster.endpoints}`, ...words] });
  strictEqual(code, 0, err);
  return out;
};

/** Counts the outcomes of each tenant's writes. */
const outcomes: Record<string, Record<string, number>> = {};
async function put(client: KeelClient, tenant: string, entries: Entry[]): Promise<number> {
  const counts = (outcomes[tenant] ??= {});
  const success = entries.map(([key, value]) => Op.put(`/tenants/${tenant}/${key}`, value));
  const result = await client.txn({ success }).catch((err: KeelError) => err);
  const outcome = result instanceof KeelError ? result.code : 'ok';
  counts[outcome] = (counts[outcome] ?? 0) + 1;
  return result instanceof KeelError ? 0 : result.header.revision;
}

try {
  if (!args['no-quotas']) await ctl('quota', 'set', '/tenants/*/', ...QUOTA);
  const until = Date.now() + positive('minutes', args.minutes) * 60_000;
  let n = 0;
  const floods = Object.entries(RUNAWAYS).flatMap(([tenant, next]) =>
    clients.map(async (client) => {
      while (Date.now() < until) await put(client, tenant, next(n++));
    }),
  );
  const written: { at: number; ms: number; revision: number }[] = [];
  while (Date.now() < until) {
    const at = Date.now();
    const revision = await put(clients[written.length % 3]!, 'good', [['key', `${at}`]]);
    written.push({ at, ms: Date.now() - at, revision });
    await sleep(100);
  }
  await Promise.all(floods);

  const latencies = written.map(({ ms }) => ms).sort((a, b) => a - b);
  console.log(outcomes, `\n${await ctl('usage', '/tenants/')}`);
  console.log(`the good tenant's puts: median ${latencies[latencies.length >> 1]} ms, slowest ${latencies.at(-1)} ms`);
  deepStrictEqual(Object.keys(outcomes.good!), ['ok']);
  strictEqual(await ctl('alarm', 'list'), '');
  for (const { process } of cluster.members) ok(!process.log().includes('alarm changed'), 'an alarm was raised');
  const oldest = written.find(({ at }) => at >= Date.now() - HISTORY_MS)!;
  for (const client of clients) {
    const { kvs } = await client.get('/tenants/good/key', { revision: oldest.revision });
    strictEqual(`${kvs[0]?.value}`, `${oldest.at}`);
  }
  for (const tenant of Object.keys(RUNAWAYS))
    deepStrictEqual(Object.keys(outcomes[tenant]!).sort(), ['ERR_QUOTA_EXCEEDED', 'ok']);
  console.log('the good tenant has had no failed write, and has its history');
} finally {
  await Promise.all(clients.map((client) => client.close()));
  await cluster.dispose();
}
