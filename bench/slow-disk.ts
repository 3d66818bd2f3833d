/** Rounds in which the disk of one member is slow, while every member has clients. */

import { Histogram } from '../src/tools/bench/histogram.js';
import type { SlowDisk } from './conditions.js';
import { sendPuts } from './load/puts.js';
import type { Metrics } from './metrics.js';
import { toMetrics } from './metrics.js';
import type { BenchOptions } from './options.js';
import type { Round, Stage } from './stage.js';
import { SLOW_DISK } from './summary.js';
import type { System } from './system.js';
import { storeStage } from './system.js';

/** There are so many clients that a put which is due never waits for a free one. */
const PUTS = { prefix: 'slow/', keys: 1000, valueBytes: 500, clients: 1000, connections: 1 };
const PUTS_PER_SECOND = 20;
/** The rate at the slow member for the 99th percentile, which needs 10,000 calls. */
const TAIL_PUTS_PER_SECOND = 250;
const WARM_PUTS = 6000;
const WARM_MS_MAX = 60_000;
const SLICES = 10;

export function slowDiskStages(options: BenchOptions): Stage<System>[] {
  const { durationMs } = options;
  const round = (name: string, role: 'leader' | 'follower', perSecond: number, sliceMs: number): Round<System> => ({
    group: 'slow-disk',
    name,
    isPaced: true,
    slices: SLICES,
    warm: (system) => system.moveLeader(system.cluster.names[role === 'leader' ? 0 : 1]!),
    run: (system) => measure(system, role, perSecond, sliceMs),
  });
  const stage = (slowDisk: SlowDisk, rounds: Round<System>[]) =>
    storeStage(options, rounds, { isQuiet: true, slowDisk, prepare });
  return [
    stage({ members: 1, ms: 50, every: 1 }, [
      round(SLOW_DISK.leader, 'leader', PUTS_PER_SECOND, (3 * durationMs) / 8),
      round(SLOW_DISK.follower, 'follower', PUTS_PER_SECOND, (3 * durationMs) / 8),
    ]),
    stage({ members: 1, ms: 80, every: 10 }, [round(SLOW_DISK.tenth, 'leader', TAIL_PUTS_PER_SECOND, durationMs)]),
  ];
}

function prepare(system: System): Promise<unknown> {
  const puts = { ...PUTS, clients: 100, connections: 2 };
  const burst = { rate: Infinity, durationMs: WARM_MS_MAX, requestsMax: WARM_PUTS / 3 };
  return Promise.all(system.cluster.members.map(({ clientPort }) => sendPuts(clientPort, puts, burst)));
}

/** The metrics are those of the slow member's clients. @param perSecond their rate */
async function measure(system: System, role: string, perSecond: number, durationMs: number): Promise<Metrics> {
  const [slow, ...others] = await Promise.all(
    system.cluster.members.map(({ clientPort }, i) =>
      sendPuts(clientPort, PUTS, { durationMs, rate: i === 0 ? perSecond : PUTS_PER_SECOND }),
    ),
  );
  const slowLeads = (await system.cluster.leader()) === system.cluster.names[0];
  if (slowLeads !== (role === 'leader')) throw new Error(`the slow member of ${system.label} is no longer a ${role}`);
  return {
    ...toMetrics(slow!, 0, 'own'),
    failed: others.reduce((sum, { failed }) => sum + failed, slow!.failed),
    histograms: { latency: slow!.latency, others: Histogram.merged(others.map(({ latency }) => latency)) },
  };
}
