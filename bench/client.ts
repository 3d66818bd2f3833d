/** Compares the CPU time of Keel's client with that of npm's etcd3. Each runs in a process of its own, and they take turns at one member. */
import type { ChildProcess } from 'node:child_process';
import { fork } from 'node:child_process';
import { cost } from '../src/tools/bench/method/figures.js';
import { inSlices } from '../src/tools/bench/method/slices.js';
import { compare, intervalText, pairsOf } from '../src/tools/bench/method/statistics.js';
import { Cluster } from '../test/support/servers/cluster.js';
import type { Slice } from './load/client-calls.js';
import type { BenchOptions } from './options.js';

const PROGRAM = new URL('./load/client-calls.js', import.meta.url);
const SLICES = 12;
/** Before a row is measured, each client makes the calls of this many slices, for the compiler. */
const WARM_SLICES = 6;

const ROWS: readonly Slice[] = [
  { call: 'put', inFlight: 50, count: 1000 },
  { call: 'put', inFlight: 1, count: 200 },
  { call: 'get', inFlight: 50, count: 1000 },
  { call: 'get', inFlight: 1, count: 200 },
  { call: 'lock', inFlight: 50, count: 200 },
  { call: 'lock', inFlight: 1, count: 50 },
];

/** @returns the table, in Markdown */
export async function measureClients({ dir, nodeArgs }: BenchOptions): Promise<string> {
  const cluster = await Cluster.start({ kinds: ['keel'], ...(dir === undefined ? {} : { baseDir: dir }) });
  const endpoint = `http://127.0.0.1:${cluster.members[0]!.clientPort}`;
  const programs = ['keel', 'etcd3'].map((name) => fork(PROGRAM, [name, endpoint], { execArgv: [...nodeArgs] }));
  try {
    const lines = [
      "| call | in flight | Keel's client, CPU µs | etcd3 | ratio | 95 % interval |",
      '|---|---|---|---|---|---|',
    ];
    for (const row of ROWS) lines.push(await measureRow(programs, row));
    return lines.join('\n');
  } finally {
    for (const program of programs) if (program.connected) program.disconnect();
    await cluster.dispose();
  }
}

async function measureRow(programs: readonly ChildProcess[], slice: Slice): Promise<string> {
  await Promise.all(programs.map((program) => run(program, { ...slice, count: WARM_SLICES * slice.count })));
  const [ours, theirs] = await inSlices<ChildProcess, number>(
    programs,
    { isPaced: false, slices: SLICES },
    { load: (program) => run(program, slice), finish: async (_, micros) => micros },
  );
  const result = compare(
    pairsOf(ours!, theirs!),
    cost(
      (micros: number) => micros,
      () => slice.count,
    ),
  );
  const figures = [result.ours.toFixed(0), result.theirs.toFixed(0), result.ratio.toFixed(2), intervalText(result)];
  return `| ${slice.call} | ${slice.inFlight} | ${figures.join(' | ')} |`;
}

/** @returns the program's CPU time since its previous slice, in microseconds */
function run(program: ChildProcess, slice: Slice): Promise<number> {
  return new Promise((resolve, reject) => {
    const failed = () => reject(new Error(`a client exited in the row "${slice.call}"`));
    program.once('exit', failed).once('message', (micros) => {
      program.off('exit', failed);
      resolve(micros as number);
    });
    program.send(slice);
  });
}
