/** Runs the same layout, load and fault on two clusters, with `--auto-move-leader` on and off. The hand-over must make nothing worse. */
import { assert } from '../../../../base/util/assert.js';
import type { Logger } from '../../../../base/util/interfaces/log.js';
import { nullLogger } from '../../../../base/util/interfaces/log.js';
import { SimCluster } from '../../../env/cluster.js';
import { CLEAR_LINE, stutterFor } from '../../faults/degraded.js';
import { FaultScene } from '../../faults/scene.js';
import type { Layout } from './layouts.js';
import { MeasuredClients } from './measured-clients.js';

/** The time from the fault to the measurement. The manual promises a hand-over within it. */
const SETTLE_MS = 20_000;
const MEASURE_MS = 6000;
const FOR_EVER_MS = 3_600_000;
/** Calls are clearly slower if their median grows by this factor, and by this margin. */
const SLOWER = { factor: 1.5, marginMs: 10 };

interface Outcome {
  readonly handOvers: number;
  /** All that `keel_degraded` has named at any time. */
  readonly named: ReadonlySet<string>;
  readonly clients: MeasuredClients;
}

export interface Verdict {
  readonly handOvers: number;
  readonly harms: readonly string[];
}

/** Starts a cluster in its regions, with the first member as the leader. */
function build(seed: number, layout: Layout, autoMoveLeader: boolean, onWarning: (text: string) => void) {
  const { regions, regionRoundTripsMs, uplinksKbit } = layout;
  const logger: Logger = { ...nullLogger, with: () => logger, warn: onWarning };
  const net = { maxDelayUs: 300, slowOneIn: 0 };
  // With the simulator's small segments, cutting the log would take a third of the CPU time.
  const tuning = { walSegmentBytes: 16 << 20 };
  const cluster = new SimCluster({ seed, size: regions.length, config: { autoMoveLeader }, tuning, logger, net });
  const roundTripMs = (a: number, b: number): number => (a === b ? 0 : regionRoundTripsMs[a + b - 1]!);
  cluster.nodes.forEach(({ name }, i) => {
    const kbit = uplinksKbit[i];
    if (kbit) cluster.net.limitUplink(name, { bytesPerSecond: 125 * kbit, delayUs: 0, queueUs: 300_000 });
    cluster.nodes.forEach((peer, j) => {
      const delayUs = 500 * roundTripMs(regions[i]!, regions[j]!);
      if (delayUs > 0) cluster.net.shape(name, peer.name, { ...CLEAR_LINE, delayUs });
    });
  });
  cluster.startAll();
  cluster.run(30_000, () => cluster.nodes.every(({ ready }) => ready));
  // A leader that move-leader has chosen would never hand over, so raft is asked directly.
  const first = cluster.nodes[0]!;
  for (let attempt = 0; cluster.leader() !== first; attempt++) {
    assert(attempt < 10, 'the first member does not become the leader');
    cluster.leader()?.enter(({ inside }) => inside.raft.transferLeadership(first.member!.memberId));
    cluster.run(1500);
  }
  return cluster;
}

function applyFault(cluster: SimCluster, { fault }: Layout): void {
  if (fault === null) return;
  const { net, nodes } = cluster;
  const scene = new FaultScene(cluster, () => {});
  const victim = nodes[fault.member]!;
  if ('stopMs' in fault) return stutterFor(scene, victim, fault, FOR_EVER_MS);
  if ('cutFrom' in fault) {
    const peers = fault.cutFrom.map((i) => nodes[i]!);
    return scene.cut(scene.pairs([victim], peers), FOR_EVER_MS);
  }
  for (const [from, to] of scene.pairs([victim], scene.others([victim]))) {
    const delayUs = (net.lineOf(from, to)?.shape.delayUs ?? 0) + 1000 * fault.delayMs;
    net.shape(from, to, { ...CLEAR_LINE, delayUs, lossPercent: fault.lossPercent });
  }
}

function play(seed: number, layout: Layout, autoMoveLeader: boolean): Outcome {
  let handOvers = 0;
  const cluster = build(seed, layout, autoMoveLeader, (text) => {
    if (text.startsWith('handing leadership over')) handOvers++;
  });
  const clients = new MeasuredClients(cluster, layout.load);
  const named = new Set<string>();
  const run = (ms: number): void => {
    for (let left = ms; left > 0; left -= 2000) {
      cluster.run(2000);
      for (const { member, peer } of cluster.leader()?.member?.metrics().degraded ?? [])
        named.add(`${member} ${peer}`.trim());
    }
  };
  run(2000);
  applyFault(cluster, layout);
  run(SETTLE_MS);
  clients.measure(MEASURE_MS);
  run(MEASURE_MS);
  clients.finish();
  for (const { failure } of cluster.nodes) if (failure) throw failure;
  return { handOvers, named, clients };
}

/** Compares what the clients have seen. */
function compare(on: MeasuredClients, off: MeasuredClients): string[] {
  const harms: string[] = [];
  if (on.failedCalls > off.failedCalls) harms.push(`${on.failedCalls} calls fail instead of ${off.failedCalls}`);
  const [after, before] = [on.mediansMs(), off.mediansMs()];
  const slower = before.filter((ms, i) => after[i]! > SLOWER.factor * ms + SLOWER.marginMs);
  if (2 * slower.length > before.length)
    harms.push(`the clients of most members are slower: ${after.join(', ')} ms instead of ${before.join(', ')} ms`);
  return harms;
}

export function judgeHandOver(seed: number, layout: Layout): Verdict {
  const { handOvers, named, clients } = play(seed, layout, true);
  const { fault, regions, uplinksKbit } = layout;
  const harms: string[] = [];
  // A member whose uplink is thinner than the others' may rightly be named.
  const isHealthy = fault === null && new Set(uplinksKbit).size === 1;
  if (isHealthy && new Set(regions).size === 1 && handOvers > 0) harms.push('leadership moves among equal members');
  if (isHealthy && named.size > 0) harms.push(`healthy members are named: ${[...named].join(', ')}`);
  // The flag decides only about hand-overs, so without one there is nothing to compare.
  if (handOvers > 0) harms.push(...compare(clients, play(seed, layout, false).clients));
  return { handOvers, harms };
}
