/** What quotas of prefixes cost a put, and how long `keelctl usage` takes. Each side is one member. */
import { strictEqual } from 'node:assert';
import { execFile } from 'node:child_process';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { FLUSH_MS, rest, threadsMicros } from '../src/tools/bench/method/rest.js';
import type { Request } from '../test/support/load/drive.js';
import { driveClosed } from '../test/support/load/drive.js';
import { PUT, putMessage, TXN, txnPutsMessage } from '../test/support/load/requests.js';
import { findProgram, KEEL_PROGRAM } from '../test/support/programs/binaries.js';
import { Cluster } from '../test/support/servers/cluster.js';
import type { BenchOptions } from './options.js';

const TENANTS = 10_000;
const KEYS = 10 * TENANTS;
const SLICES = 16;
const SLICE_PUTS = 40_000;
const VALUE = Buffer.alloc(256, 'x');
const BOUNDS = ['--bytes=1GB', '--keys=1000000', '--bytes-per-second=1GB'];

/** The tenants take turns in a scattered order. */
const keyOf = (n: number): Buffer => Buffer.from(`/tenants/${(n * 7919) % TENANTS}/${Math.floor(n / TENANTS)}`);
const median = (values: number[]): number => values.toSorted((a, b) => a - b)[values.length >> 1]!;

/** @returns the tables, in Markdown */
export async function measureQuotas(options: BenchOptions): Promise<string> {
  const { dir = tmpdir(), otherKeels } = options;
  const start = (program?: string) => Cluster.start({ size: 1, baseDir: dir, program });
  const before = otherKeels[0]?.program ?? findProgram('keel-previous');
  const sides = new Map([['no quotas', await start()]]);
  try {
    sides.set(`${TENANTS} tenants with quotas`, await start());
    await keelctl([...sides.values()][1]!, 'quota', 'set', '/tenants/*/', ...BOUNDS);
    if (before !== undefined) sides.set('the older build', await start(before));
    return `${await measurePuts(sides)}\n\n${await measureUsage(sides.get('no quotas')!, options.keys)}`;
  } finally {
    for (const cluster of sides.values()) await cluster.dispose();
  }
}

async function keelctl({ endpoints }: Cluster, ...args: string[]): Promise<string> {
  const program = join(dirname(KEEL_PROGRAM), 'keelctl.js');
  return (await promisify(execFile)(process.execPath, [program, `--endpoints=${endpoints}`, ...args])).stdout;
}

/** @returns the member's CPU time for each request, including its flush, in microseconds */
async function load(
  { first }: Cluster,
  atLeast: number,
  streams: number,
  next: (n: number) => Request,
): Promise<number> {
  const pid = first.process.pid!;
  const before = threadsMicros(pid);
  const target = { host: '127.0.0.1', port: first.clientPort, connections: 10, streams };
  const { done, failed } = await driveClosed({ ...target, durationMs: 0, atLeast, next });
  strictEqual(failed, 0);
  await rest([pid], FLUSH_MS.keel);
  return (threadsMicros(pid) - before) / done;
}

/** The sides are loaded at the same time, so that they meet the same noise of the host. */
async function measurePuts(sides: Map<string, Cluster>): Promise<string> {
  const slice = (count: number, from: number) =>
    Promise.all(
      [...sides.values()].map((cluster) =>
        load(cluster, count, 20, (n) => ({ path: PUT, message: putMessage(keyOf((from + n) % KEYS), VALUE) })),
      ),
    );
  await slice(KEYS, 0);
  const slices: number[][] = [];
  for (let i = 0; i < SLICES; i++) slices.push(await slice(SLICE_PUTS, i * SLICE_PUTS));
  const rows = [...sides.keys()].map((name, side) => {
    const ratios = slices.map((micros) => micros[side]! / micros[0]!).sort((a, b) => a - b);
    const [low, middle, high] = [1, 2, 3].map((quarter) => ratios[(quarter * SLICES) / 4]!.toFixed(2));
    return `| ${name} | ${median(slices.map((micros) => micros[side]!)).toFixed(1)} | ${middle} | ${low} to ${high} |`;
  });
  return ['| a put of 256 B | CPU µs | ratio | quartiles of the slices |', '|---|---|---|---|', ...rows].join('\n');
}

async function measureUsage(cluster: Cluster, keys: number): Promise<string> {
  const puts = (n: number) =>
    Array.from({ length: 100 }, (_, i) => [Buffer.from(`/many/${n % 1000}/${n}.${i}`), VALUE] as const);
  await load(cluster, keys / 100, 1, (n) => ({ path: TXN, message: txnPutsMessage(puts(n)) }));
  const rows = [];
  for (const depth of [1, 2]) {
    const times = [];
    let counted = { keys: 0, groups: 0 };
    for (let run = 0; run < 5; run++) {
      const began = performance.now();
      const { total, prefixes, others } = JSON.parse(
        await keelctl(cluster, 'usage', '/many/', `--depth=${depth}`, '-w', 'json'),
      );
      times.push(performance.now() - began);
      counted = { keys: total.keys, groups: prefixes.length + others.prefixes };
    }
    rows.push(`| ${counted.keys} keys in ${counted.groups} groups | ${Math.round(median(times))} |`);
  }
  return ['| `keelctl usage` | ms, with the start of keelctl |', '|---|---|', ...rows].join('\n');
}
