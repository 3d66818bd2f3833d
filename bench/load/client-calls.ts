/** The process of one client in `bench/client.ts`. It makes the calls of each slice that it is sent, and answers with its CPU time. */
import { strictEqual } from 'node:assert';
import { Etcd3 } from 'etcd3';
import { KeelClient } from '../../src/client/index.js';

export interface Slice {
  readonly call: 'put' | 'get' | 'lock';
  readonly inFlight: number;
  readonly count: number;
}

type Calls = Record<Slice['call'], (key: string) => Promise<unknown>>;

const VALUE = Buffer.alloc(256, 'value');

function keelCalls(endpoints: string[]): Calls {
  const client = new KeelClient({ endpoints });
  return {
    put: (key) => client.put(key, VALUE),
    get: async (key) => strictEqual((await client.get(key)).kvs[0]?.value.length, VALUE.length),
    lock: (key) => client.withLock(`locks/${key}`, () => {}),
  };
}

function etcd3Calls(hosts: string[]): Calls {
  const client = new Etcd3({ hosts });
  return {
    put: (key) => client.put(key).value(VALUE).exec(),
    get: async (key) => strictEqual((await client.get(key).buffer())?.length, VALUE.length),
    lock: (key) => client.lock(`locks/${key}`).do(() => {}),
  };
}

const [name, ...endpoints] = process.argv.slice(2);
const calls = name === 'keel' ? keelCalls(endpoints) : etcd3Calls(endpoints);
let before = process.cpuUsage();

process.on('disconnect', () => process.exit());
process.on('message', async ({ call, inFlight, count }: Slice) => {
  let left = count;
  const tasks = Array.from({ length: inFlight }, async (_, task) => {
    while (left-- > 0) await calls[call](`${name}/${task}`);
  });
  await Promise.all(tasks);
  // Work that outlasts a slice, such as a garbage collection, counts for the next one.
  const { user, system } = process.cpuUsage(before);
  before = process.cpuUsage();
  process.send?.(user + system);
});
