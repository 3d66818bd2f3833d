/** Rounds that etcd's own `benchmark` drives: a Go client, as most users have. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { threadMicros } from '../src/tools/bench/method/rest.js';
import { findProgram } from '../test/support/programs/binaries.js';
import type { Metrics } from './metrics.js';
import type { BenchOptions } from './options.js';
import { cpuMicros, processMemory, resetPeak, writtenBytes } from './proc.js';
import type { Round, Stage } from './stage.js';
import type { Setup, System } from './system.js';
import { storeStage } from './system.js';

export const putsOf = (bytes: number): string =>
  `put --key-size 8 --sequential-keys --key-space-size 100000 --val-size ${bytes}`;

/** The rounds whose peak memory is published have a fixed number of slices, since the store grows with each. */
const MEMORY_SLICES = 12;

export function toolStages(options: BenchOptions): Stage<System>[] {
  /** @param calls of a slice of 500 ms, in which etcd answers about so many on two cores */
  const round = (name: string, work: string, connections: number, clients: number, calls: number): Round<System> => {
    const total = Math.max(clients, Math.round((calls * options.sliceMs) / 500));
    return {
      group: 'tool',
      name: `${name}, ${clients.toLocaleString('en')} ${clients === 1 ? 'client' : 'clients'}`,
      warm: (system) => runTool(system, work, connections, clients, 3 * total),
      run: (system) => runTool(system, work, connections, clients, total),
    };
  };
  const stage = (rounds: Round<System>[], setup: Setup = {}) => toolStage(options, rounds, setup);
  return [
    // The peak memory of these two is published, so they share their clusters with no other work.
    stage([{ ...round('puts of 256 B', putsOf(256), 100, 1000, 5000), slices: MEMORY_SLICES }]),
    stage([{ ...round('puts of 4 KiB', putsOf(4096), 10, 200, 1500), slices: MEMORY_SLICES }]),
    stage([
      { ...round('linearizable reads', 'range foo', 100, 1000, 8000), isReadOnly: true },
      round('STM transactions', 'stm --keys 10000 --keys-per-txn 4 --isolation s', 10, 100, 600),
      round('puts of 16 KiB', putsOf(16_384), 10, 100, 800),
      round('puts of 64 KiB', putsOf(65_536), 4, 32, 256),
      round('puts of 1 MiB', putsOf(2 ** 20), 2, 8, 24),
      // This round is the last, since the tool leaves its leases to expire.
      round('lease renewals', 'lease-keepalive', 10, 200, 6000),
    ]),
    // Each slice opens its connections anew, and the handshakes of a hundred would outweigh its puts.
    stage([round('puts of 256 B with TLS', putsOf(256), 10, 1000, 5000)], { hasTls: true }),
    stage(
      [
        round('puts of 256 B, 5 ms per sync', putsOf(256), 100, 1000, 5000),
        round('puts of 256 B, 5 ms per sync', putsOf(256), 1, 1, 50),
      ],
      { slowDisk: { members: 3, ms: 5, every: 1 } },
    ),
  ];
}

/** A stage whose clusters have seen 10,000 small puts, and log errors only: etcd warns of every slow request. */
export function toolStage(options: BenchOptions, rounds: Round<System>[], setup: Setup = {}): Stage<System> {
  const prepare = async (system: System): Promise<void> => {
    await runTool(system, 'put --sequential-keys --key-space-size 1000 --val-size 256', 4, 100, 10_000);
    await system.call('KV/Put', 'Put', { key: Buffer.from('foo'), value: Buffer.alloc(256, 'x') });
  };
  return storeStage(options, rounds, { ...setup, isQuiet: true, prepare });
}

/** Sends `total` calls to the leader. @param work the tool's command and its flags */
export async function runTool(
  system: System,
  work: string,
  connections: number,
  clients: number,
  total: number,
): Promise<Metrics> {
  const load = `${work} --precise --conns ${connections} --clients ${clients} --total ${total}`;
  const pid = system.leaderPid;
  const written = () => system.pids.reduce((sum, member) => sum + writtenBytes(member), 0);
  const counts = () => [system.cpu(), cpuMicros(pid), threadMicros(pid, pid), written()];
  resetPeak(pid);
  const before = counts();
  const share = system.countGenerator();
  const text = await output(findProgram('benchmark')!, [...system.toolFlags(), ...load.split(' ')]);
  const [all = 0, leaderMicros = 0, mainMicros = 0, diskBytes = 0] = counts().map(
    (now, i) => (now - before[i]!) / total,
  );
  const figure = (label: string): number => Number(new RegExp(`${label}\\s+([\\d.e+-]+)`).exec(text)?.[1] ?? 0);
  const ms = (label: string): number => 1000 * figure(label);
  const perSecond = figure('Requests/sec:');
  if (perSecond === 0 || text.includes('Error distribution')) throw new Error(`benchmark: ${text.slice(-400)}`);
  if (ms('Fastest:') < (system.setup.slowDisk?.ms ?? 0))
    throw new Error(`a put took ${ms('Fastest:')} ms, less than a sync`);
  const max = ms('Slowest:');
  return {
    perSecond,
    operations: total,
    failed: 0,
    cpuMicros: all,
    latency: { p50: ms(' 50% in'), p99: ms(' 99% in') || max, p999: ms(' 99.9% in') || max, max },
    generator: 'benchmark',
    generatorShare: share(),
    figures: { leaderMicros, mainMicros, diskBytes, peakMiB: processMemory(pid).peak / 2 ** 20 },
  };
}

/** Runs a program to its end. @returns its stdout */
export async function output(program: string, args: string[]): Promise<string> {
  return (await promisify(execFile)(program, args, { timeout: 300_000, killSignal: 'SIGKILL' })).stdout;
}
