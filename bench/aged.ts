/** Rounds on a store that has been in use. Its keys were written in a random order, so neighbouring keys have distant revisions. */
import { Rng } from '../src/base/util/rng.js';
import { delay, newCall, withConnections } from '../test/support/load/drive.js';
import { WATCH, watchMessage } from '../test/support/load/requests.js';
import type { Metrics } from './metrics.js';
import type { BenchOptions } from './options.js';
import type { Round, Stage } from './stage.js';
import type { System } from './system.js';
import { storeStage } from './system.js';

const VALUE_BYTES = 400;
const PUTS_PER_TXN = 100;
const SLICES = 5;
const PATIENCE_MS = 60_000;
const PAUSE_MS = 500;

const keyOf = (n: number): Buffer => Buffer.from(`aged/${String(n).padStart(9, '0')}`);

/** Rounds on one member, with a fifth of the keys of the group `full`. */
export function agedStage(options: BenchOptions): Stage<System> {
  const keys = Math.ceil(options.keys / 5 / PUTS_PER_TXN) * PUTS_PER_TXN;
  /** `run` gets the number of its slice, so that both stores get the same requests. */
  const round = (work: string, run: (system: System, slice: number) => Promise<unknown>): Round<System> => {
    const slices = new Map<System, number>();
    const measure = (system: System): Promise<Metrics> => {
      const slice = slices.get(system) ?? 0;
      slices.set(system, slice + 1);
      return system.cpuOf(() => run(system, slice));
    };
    return { group: 'aged', name: `aged store: CPU for ${work}`, slices: SLICES, isReadOnly: true, run: measure };
  };
  const half = keys / 2;
  const twentieth = keys / 20;
  const rounds = [
    round('one range of all keys', (system) => range(system, 0, keys)),
    round('two ranges of half the keys at once', (system) =>
      Promise.all([range(system, 0, half), range(system, half, half)]),
    ),
    round('500 new ranges of 50 keys', async (system, slice) => {
      const rng = new Rng(slice);
      for (let i = 0; i < 500; i++) await range(system, rng.between(0, keys - 50), 50);
    }),
    round('a replay with previous values', (system) => replay(system, keys)),
    {
      ...round('a delete of a twentieth, with previous values', (system, slice) =>
        deleteKeys(system, slice * twentieth, twentieth),
      ),
      isReadOnly: false,
    },
  ];
  return storeStage(options, rounds, { size: 1, prepare: (system) => age(system, keys) });
}

/** Writes all keys in a random order, updates half of them, and restarts the member. */
async function age(system: System, keys: number): Promise<void> {
  const rng = new Rng(1);
  const order = Array.from({ length: keys }, (_, n) => n);
  rng.shuffle(order);
  const writes = [...order, ...order.filter((n) => n % 2 === 0)];
  for (let at = 0; at < writes.length; at += PUTS_PER_TXN) {
    const puts = writes.slice(at, at + PUTS_PER_TXN).map((n) => ({ key: keyOf(n), value: jsonLike(rng) }));
    await system.call('KV/Txn', 'Txn', { success: puts.map((put) => ({ request_put: put })) });
  }
  const { name } = system.cluster.first;
  await system.cluster.stop(name);
  await system.cluster.restart(name);
  await system.settle();
}

/** The value compresses about as well as a small JSON object does. */
function jsonLike(rng: Rng): Buffer {
  const fields = ['name', 'owner', 'status', 'updatedAt', 'labels', 'address'];
  let text = '';
  while (text.length < VALUE_BYTES) text += `"${rng.pick(fields)}":"${rng.between(0, 2 ** 31).toString(36)}",`;
  return Buffer.from(text.slice(0, VALUE_BYTES));
}

async function range(system: System, first: number, count: number): Promise<void> {
  const { kvs } = await system.call('KV/Range', 'Range', { key: keyOf(first), range_end: keyOf(first + count) });
  mustHave(kvs, count);
}

async function deleteKeys(system: System, first: number, count: number): Promise<void> {
  const request = { key: keyOf(first), range_end: keyOf(first + count), prev_kv: true };
  mustHave((await system.call('KV/DeleteRange', 'DeleteRange', request)).prev_kvs, count);
}

function mustHave(rows: unknown, count: number): void {
  const { length } = rows as unknown[];
  if (length !== count) throw new Error(`the response has ${length} keys instead of ${count}`);
}

/** Ends when the values have arrived and the stream has paused. Decoding etcd's huge responses would take longer than the replay. */
function replay(system: System, keys: number): Promise<void> {
  return withConnections({ host: '127.0.0.1', port: system.leaderPort, connections: 1 }, async ([to], fail) => {
    // Each key has its first value, and every second key has an update with a previous value.
    let left = 2 * keys * VALUE_BYTES;
    const call = { ...newCall(), onData: (_: Buffer, from: number, end: number) => (left -= end - from) };
    to!.call(WATCH, watchMessage(keyOf(0), keyOf(keys), 1, true), call, false);
    const until = Date.now() + PATIENCE_MS;
    for (let before = 0; left > 0 || left !== before; ) {
      if (Date.now() > until) throw new Error(`${left} bytes of events did not come`);
      before = left;
      await Promise.race([delay(PAUSE_MS), fail]);
    }
  });
}
