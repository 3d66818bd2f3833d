/** Compares Keel's client with npm's etcd3. Each runs in a process of its own, and they take turns. */
import type { ChildProcess } from 'node:child_process';
import { fork } from 'node:child_process';
import { cost, rate } from '../src/tools/bench/method/figures.js';
import { inSlices } from '../src/tools/bench/method/slices.js';
import { compare, intervalText, pairsOf } from '../src/tools/bench/method/statistics.js';
import type { StoreKind } from '../test/support/programs/binaries.js';
import { Cluster } from '../test/support/servers/cluster.js';
import type { Slice } from './load/client-calls.js';
import type { BenchOptions } from './options.js';

const PROGRAM = new URL('./load/client-calls.js', import.meta.url);
const SLICES = 8;
/** Before a row is measured, each client makes the calls of this many slices, for the compiler. */
const WARM_SLICES = 4;

const ROWS: readonly Slice[] = [
  { call: 'put', inFlight: 200, count: 4000 },
  { call: 'put', inFlight: 20, count: 1000 },
  { call: 'put', inFlight: 1, count: 200 },
  { call: 'get', inFlight: 200, count: 4000 },
  { call: 'get', inFlight: 20, count: 2000 },
  { call: 'get', inFlight: 1, count: 200 },
  { call: 'lock', inFlight: 50, count: 200 },
  { call: 'lock', inFlight: 1, count: 50 },
];

interface Measured {
  readonly micros: number;
  readonly ms: number;
}

/** @returns the table, in Markdown. It has both clients on one Keel member, and with an etcd each on three members of its own store. */
export async function measureClients({ dir, nodeArgs, etcd }: BenchOptions): Promise<string> {
  const start = (kind: StoreKind, size: number) =>
    Cluster.start({ kind, size, ...(dir === undefined ? {} : { baseDir: dir }) });
  const lines = [
    "| store | call | in flight | Keel's client, calls/s | etcd3 | ratio | 95 % interval | Keel's client, CPU µs | etcd3 |",
    '|---|---|---|---|---|---|---|---|---|',
  ];
  const measure = async (store: string, clusters: readonly Cluster[]): Promise<void> => {
    const programs = ['keel', 'etcd3'].map((name, i) =>
      fork(PROGRAM, [name, ...(clusters[i] ?? clusters[0]!).endpoints], { execArgv: [...nodeArgs] }),
    );
    try {
      for (const row of ROWS) lines.push(`| ${store} | ${await measureRow(programs, row)} |`);
    } finally {
      for (const program of programs) if (program.connected) program.disconnect();
      for (const cluster of clusters) await cluster.dispose();
    }
  };
  await measure('one member', [await start('keel', 1)]);
  if (etcd) await measure('three members', [await start('keel', 3), await start('etcd', 3)]);
  return lines.join('\n');
}

async function measureRow(programs: readonly ChildProcess[], slice: Slice): Promise<string> {
  await Promise.all(programs.map((program) => run(program, { ...slice, count: WARM_SLICES * slice.count })));
  const [ours, theirs] = await inSlices<ChildProcess, Measured>(
    programs,
    { isPaced: false, slices: SLICES },
    { load: (program) => run(program, slice), finish: async (_, measured) => measured },
  );
  const pairs = pairsOf(ours!, theirs!);
  const calls = () => slice.count;
  const rates = compare(
    pairs,
    rate(calls, ({ ms }: Measured) => ms),
  );
  const costs = compare(
    pairs,
    cost(({ micros }: Measured) => micros, calls),
  );
  const both = (result: typeof rates) => [result.ours.toFixed(0), result.theirs.toFixed(0)];
  const ratio = [rates.ratio.toFixed(2), intervalText(rates)];
  return [slice.call, slice.inFlight, ...both(rates), ...ratio, ...both(costs)].join(' | ');
}

/** @returns the duration of the slice, and the program's CPU time since its previous slice */
function run(program: ChildProcess, slice: Slice): Promise<Measured> {
  const began = performance.now();
  return new Promise((resolve, reject) => {
    const failed = () => reject(new Error(`a client exited in the row "${slice.call}"`));
    program.once('exit', failed).once('message', (micros) => {
      program.off('exit', failed);
      resolve({ micros: micros as number, ms: performance.now() - began });
    });
    program.send(slice);
  });
}
