/** One run of one side in `bench/values.ts`. It prints the CPU time of its work, in ms. */
import { strictEqual } from 'node:assert';
import { setTimeout as sleep } from 'node:timers/promises';
import { KeelClient } from '../../src/client/index.js';
import { flags, KEYS } from './value-data.js';

const [side = '', endpoint = '', prefix = ''] = process.argv.slice(2);
const WARM_UPDATES = 5;
const UPDATES = 20;

interface Large {
  count: number;
}

const client = new KeelClient({ endpoints: endpoint, requestTimeoutMs: 60_000 });

async function cpuMsOf(work: () => Promise<unknown>): Promise<number> {
  const before = process.cpuUsage();
  await work();
  const { user, system } = process.cpuUsage(before);
  return (user + system) / 1000;
}

async function perUpdate(update: () => Promise<unknown>): Promise<number> {
  const repeat = async (times: number) => {
    for (let i = 0; i < times; i++) await update();
  };
  await repeat(WARM_UPDATES);
  return (await cpuMsOf(() => repeat(UPDATES))) / UPDATES;
}

/** Includes the work that goes on after the call has returned, such as a live map's check of itself. */
async function perRead(read: () => Promise<{ readonly size: number }>): Promise<number> {
  await client.get('connect');
  return await cpuMsOf(async () => {
    const map = await read();
    while ((await cpuMsOf(() => sleep(500))) > 25);
    strictEqual(map.size, KEYS);
  });
}

const SIDES = {
  putAll: () => cpuMsOf(() => client.json().putAll(flags(prefix))),
  update: () => perUpdate(() => client.json<Large>().update(prefix, (old) => ({ ...old, count: old!.count + 1 }))),
  async etcd3() {
    const { Etcd3 } = await import('etcd3');
    const peer = new Etcd3({ hosts: endpoint });
    return await perUpdate(async () => {
      const [kv] = (await peer.get(prefix).exec()).kvs;
      const old: Large = JSON.parse(`${kv!.value}`);
      const put = peer.put(prefix).value(JSON.stringify({ ...old, count: old.count + 1 }));
      strictEqual((await peer.if(prefix, 'Mod', '==', kv!.mod_revision).then(put).commit()).succeeded, true);
    });
  },
  live: () => perRead(() => client.json().live(prefix)),
  entries: () =>
    perRead(async () => {
      const map = new Map<string, unknown>();
      for await (const [key, value] of client.json().entries(prefix)) map.set(key, value);
      return map;
    }),
};

export type Side = keyof typeof SIDES;

process.stdout.write(`${await SIDES[side as Side]()}`, () => process.exit());
