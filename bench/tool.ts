/** Rounds that etcd's own `benchmark` drives: a Go client, as most users have. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { findProgram } from '../test/support/binaries.js';
import type { Metrics } from './metrics.js';
import type { BenchOptions } from './options.js';
import { cpuMicros, processMemory, resetPeak, threadMicros } from './proc.js';
import type { Round, Stage } from './stage.js';
import type { Setup, System } from './system.js';
import { SLOW_SYNC_MS, storeStage } from './system.js';

export const putsOf = (bytes: number): string =>
  `put --key-size 8 --sequential-keys --key-space-size 100000 --val-size ${bytes}`;

/** The clusters of a stage stay up. Before the first run of a work, each gets one that does not count. */
export function toolStages(options: BenchOptions): Stage<System>[] {
  const round = (name: string, work: string, connections: number, clients: number, total: number): Round<System> => {
    const warm = new WeakSet<System>();
    const once = async (system: System): Promise<Metrics> => {
      const revision = await system.revision();
      const metrics = await runTool(system, work, connections, clients, total);
      // Every run finds a store of the same size.
      if ((await system.revision()) > revision) await system.compact();
      await system.rest();
      return metrics;
    };
    return {
      group: 'tool',
      name: `${name}, ${clients.toLocaleString('en')} ${clients === 1 ? 'client' : 'clients'}`,
      run: async (system) => {
        if (!warm.has(system)) await once(system);
        warm.add(system);
        return once(system);
      },
    };
  };
  const stage = (rounds: Round<System>[], setup: Setup = {}) => ({
    ...toolStage(options, rounds, setup),
    isReused: true,
  });
  return [
    // The peak memory of these two is published, so they share their clusters with no other work.
    stage([round('puts of 256 B', putsOf(256), 100, 1000, 30_000)]),
    stage([round('puts of 4 KiB', putsOf(4096), 10, 200, 10_000)]),
    stage([
      round('STM transactions', 'stm --keys 10000 --keys-per-txn 4 --isolation s', 10, 100, 4000),
      round('lease renewals', 'lease-keepalive', 10, 200, 30_000),
      round('linearizable reads', 'range foo', 100, 1000, 40_000),
    ]),
    stage([round('puts of 64 KiB', putsOf(65_536), 4, 32, 1000), round('puts of 1 MiB', putsOf(2 ** 20), 2, 8, 80)]),
    stage([round('puts of 256 B with TLS', putsOf(256), 100, 1000, 15_000)], { hasTls: true }),
    stage(
      [
        round(`puts of 256 B, ${SLOW_SYNC_MS} ms a sync`, putsOf(256), 100, 1000, 15_000),
        round(`puts of 256 B, ${SLOW_SYNC_MS} ms a sync`, putsOf(256), 1, 1, 100),
      ],
      { hasSlowDisk: true },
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
  const times = () => [system.cpu(), cpuMicros(pid), threadMicros(pid, pid)];
  resetPeak(pid);
  const before = times();
  const share = system.countGenerator();
  const text = await output(findProgram('benchmark')!, [...system.toolFlags(), ...load.split(' ')]);
  const [all, leaderMicros, mainMicros] = times().map((now, i) => (now - before[i]!) / total) as [
    number,
    number,
    number,
  ];
  const figure = (label: string): number => Number(new RegExp(`${label}\\s+([\\d.e+-]+)`).exec(text)?.[1] ?? 0);
  const ms = (label: string): number => 1000 * figure(label);
  const perSecond = figure('Requests/sec:');
  if (perSecond === 0 || text.includes('Error distribution')) throw new Error(`benchmark: ${text.slice(-400)}`);
  if (system.setup.hasSlowDisk && ms('Fastest:') < SLOW_SYNC_MS)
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
    figures: { leaderMicros, mainMicros, peakMiB: processMemory(pid).peak / 2 ** 20 },
  };
}

/** Runs a program to its end. @returns its stdout */
export async function output(program: string, args: string[]): Promise<string> {
  return (await promisify(execFile)(program, args, { timeout: 300_000, killSignal: 'SIGKILL' })).stdout;
}
