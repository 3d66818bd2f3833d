/** Loads that fill a member's memory in different ways. Each runs until `isOver`, and its failed calls are counted. */
import { randomBytes } from 'node:crypto';
import { KeelClient } from '../../../src/client/index.js';
import { sleep } from '../servers/member-process.js';

export interface LoadRun {
  readonly endpoints: string[];
  /** Puts a second of the load `steady`. */
  readonly rate: number;
  isOver(): boolean;
  /** Counts a call by its outcome. */
  count(call: Promise<unknown>): Promise<void>;
}

const BYTES = randomBytes(2 << 20);
const REQUEST_TIMEOUT_MS = 60_000;

function value(i: number, size: number): Buffer {
  const from = (80 * i) % (BYTES.length - size);
  return BYTES.subarray(from, from + size);
}

function key(i: number): string {
  return `k${String(i).padStart(7, '0')}`;
}

/** Runs `body` with clients that have a connection each, and compacts the history every ten seconds meanwhile. */
async function withClients(run: LoadRun, count: number, body: (clients: KeelClient[]) => Promise<unknown>) {
  const options = { endpoints: run.endpoints, requestTimeoutMs: REQUEST_TIMEOUT_MS };
  const clients = Array.from({ length: count }, () => new KeelClient(options));
  const first = clients[0] as KeelClient;
  let [before, compacted] = [0, 0];
  const compact = async (): Promise<void> => {
    const { revision } = (await first.kv.get('k')).header;
    if (before > compacted) await first.compact(before);
    [before, compacted] = [revision, before];
  };
  const timer = setInterval(() => void (run.isOver() || run.count(compact())), 10_000);
  try {
    await body(clients);
  } finally {
    clearInterval(timer);
    await Promise.all(clients.map((client) => client.close()));
  }
}

/** Makes calls from `loops` loops at once, which take the clients in turn. */
function repeat(
  run: LoadRun,
  clients: KeelClient[],
  loops: number,
  call: (c: KeelClient, i: number) => Promise<unknown>,
) {
  let next = 0;
  const loop = async (_: unknown, at: number): Promise<void> => {
    while (!run.isOver()) await run.count(call(clients[at % clients.length] as KeelClient, next++));
  };
  return Promise.all(Array.from({ length: loops }, loop));
}

async function fill(run: LoadRun, clients: KeelClient[], keys: number, size: number): Promise<void> {
  let left = keys;
  const until = { ...run, isOver: () => run.isOver() || left-- <= 0 };
  await repeat(until, clients, 16, (client, i) => client.kv.put(key(i), value(i, size)));
}

function follow(client: KeelClient): void {
  // A watcher that a compaction overtakes ends with an error, which is no fault of the member.
  client
    .watch('k', { prefix: true, prevKv: true })
    .on('batch', () => {})
    .on('error', () => {});
}

async function listInPages(client: KeelClient, keys: number): Promise<void> {
  for (let from = 0; from < keys; from += 500) await client.kv.get(key(from), { rangeEnd: 'l', limit: 500 });
}

export const LOADS: Readonly<Record<string, (run: LoadRun) => Promise<void>>> = {
  /** As under a Kubernetes API server: 8,000 keys of 10 KB are rewritten, watched and listed. */
  steady: (run) =>
    withClients(run, 2, async (clients) => {
      follow(clients[1] as KeelClient);
      await fill(run, clients, 8000, 10_000);
      await repeat(run, clients, 4, async (client, i) => {
        await Promise.all([client.kv.put(key(i % 8000), value(i, 10_000)), sleep(4000 / run.rate)]);
        if (i % 4000 === 3999) await listInPages(client, 8000);
      });
    }),
  'large-values': (run) =>
    withClients(run, 10, (clients) =>
      repeat(run, clients, 200, (client, i) =>
        i % 2 === 0 ? client.kv.put(key(i % 100), value(i, 1_000_000)) : client.kv.get(key((i + 1) % 100)),
      ),
    ),
  'many-clients': (run) =>
    withClients(run, 500, (clients) =>
      repeat(run, clients, 5000, (client, i) => client.kv.put(key(i % 10_000), value(i, 10_000))),
    ),
  'many-watchers': (run) =>
    withClients(run, 200, (clients) => {
      for (const client of clients) for (let i = 0; i < 5; i++) follow(client);
      return repeat(run, clients, 2, (client, i) => client.kv.put(key(i % 100), value(i, 50_000)));
    }),
  'large-lists': (run) =>
    withClients(run, 20, async (clients) => {
      await fill(run, clients, 10_000, 3000);
      await repeat(run, clients, 20, (client) => client.kv.get('k', { prefix: true }));
    }),
};
