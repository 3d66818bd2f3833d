/** Grows each size of a request and of the store tenfold, and reports how one member's CPU time grows with it. */
import { FLUSH_MS, rest, threadsMicros } from '../../src/tools/bench/method/rest.js';
import { Cluster } from '../../test/support/servers/cluster.js';
import type { BenchOptions, Side } from '../options.js';
import { sidesOf } from '../options.js';
import { processMemory, resetPeak } from '../proc.js';
import { REQUESTS } from './requests.js';
import type { Growth } from './session.js';
import { Session } from './session.js';
import { STORE } from './store.js';

const FACTOR = 10;
/** Linear work grows 10 times and quadratic work 100 times. Sorting, caches and noise account for up to this much. */
const GROWTH_MAX = 20;
const FLAGS = ['--max-txn-ops=30000', `--max-request-bytes=${8 << 20}`, `--quota-backend-bytes=${8 * 2 ** 30}`];

type Outcome = 'measured' | 'failed';

interface Cost {
  readonly cpuMs: number;
  /** How far the member's resident memory rose during the work. */
  readonly peakBytes: number;
}

/** Prints a table in Markdown, row by row. @returns the outcome of each row of the system under test */
export async function measureGrowth(options: BenchOptions): Promise<Outcome[]> {
  const outcomes: Outcome[] = [];
  const chosen = [...REQUESTS, ...STORE].filter(({ name }) => options.match?.test(name) ?? true);
  if (chosen.length === 0) return outcomes;
  console.log('| what grows | from | store | CPU ms | at ten times the size | growth | added memory, MiB |');
  console.log('|---|---|---|---|---|---|---|');
  for (const growth of chosen) {
    for (const [i, side] of sidesOf(options).entries()) {
      const costs = await measure(growth, side, options).catch((err: Error) => err);
      if (i === 0) outcomes.push(costs instanceof Error ? 'failed' : 'measured');
      const cells = costs instanceof Error ? [`failed: ${costs.message.split('\n')[0]}`] : cellsOf(costs);
      console.log(`| ${[growth.name, growth.size, side.label, ...cells].join(' | ')} |`);
    }
  }
  return outcomes;
}

function cellsOf([small, large]: readonly [Cost, Cost]): string[] {
  const growth = large.cpuMs / small.cpuMs;
  return [
    small.cpuMs.toFixed(0),
    large.cpuMs.toFixed(0),
    growth > GROWTH_MAX ? `**${growth.toFixed(1)}**` : growth.toFixed(1),
    (large.peakBytes / 2 ** 20).toFixed(0),
  ];
}

/** Runs the work at both sizes on a new member, after a run that lets V8 compile the code. */
async function measure(growth: Growth, side: Side, { dir, nodeArgs }: BenchOptions): Promise<[Cost, Cost]> {
  const { kind, program, flags: keelFlags = [] } = side;
  await using cluster = await Cluster.start({
    kind,
    program,
    size: 1,
    flags: FLAGS,
    keelFlags,
    nodeArgs,
    baseDir: dir,
  });
  const { name, process: member } = cluster.members[0]!;
  const pid = member.pid!;
  const costOf = async (run: number, size: number): Promise<Cost> => {
    const session = new Session(cluster.client(name), run);
    const index = async () => await session.client.status(60_000).then((s) => (s.ok ? s.value.raftIndex : NaN));
    /** Includes the flush of whatever the step has written. @returns the CPU time of the step in ms */
    const timed = async (step: () => Promise<unknown>): Promise<number> => {
      const [before, began] = [await index(), threadsMicros(pid)];
      await step();
      const micros = threadsMicros(pid) - began;
      const background = await rest([pid], run === 0 || (await index()) === before ? 0 : FLUSH_MS[kind]);
      return (micros + background.cpuMicros) / 1000;
    };
    try {
      let work = async (): Promise<unknown> => undefined;
      await timed(async () => (work = await growth.prepare(session, size)));
      resetPeak(pid);
      const { resident } = processMemory(pid);
      return { cpuMs: await timed(work), peakBytes: Math.max(0, processMemory(pid).peak - resident) };
    } finally {
      session.close();
    }
  };
  await costOf(0, growth.size);
  await rest([pid], FLUSH_MS[kind]);
  return [await costOf(1, growth.size), await costOf(2, FACTOR * growth.size)];
}
