/** The works `kubernetes` and `ordinary` of `keel bench`, with the CPU time and the memory that the members need for it. */

import { Worker } from 'node:worker_threads';
import { parseOptions } from '../src/cli/keel/bench-flags.js';
import { countCosts } from '../src/tools/bench/costs.js';
import { EVENT_TTL_SECONDS, slicesOf, Traffic } from '../src/tools/bench/kubernetes/traffic.js';
import { threadMicros } from '../src/tools/bench/method/rest.js';
import type { KubernetesLoad } from '../src/tools/bench/options.js';
import type { Metrics } from './metrics.js';
import { toMetrics } from './metrics.js';
import type { BenchOptions } from './options.js';
import { cpuMicros, processMemory } from './proc.js';
import type { Round, Stage } from './stage.js';
import { KUBERNETES, ORDINARY } from './summary.js';
import type { System } from './system.js';
import { storeStage } from './system.js';

const SAMPLE_MS = 100;
const BUSY_LOOPS = 4;
/** A quiet cluster has never had a burst of writes, which would compile its code and raise its memory. */
const QUIET = ['--rate=30', '--writes=10000', '--nodes=200', '--pod-size=6KB'];
const TENTH = ['--nodes=500', '--pods=2000', '--writes=4000'];

/** Each round gets new members, so that its memory owes nothing to the round before. */
export function kubernetesStages(options: BenchOptions): Stage<System>[] {
  const stage = (group: 'kubernetes' | 'ordinary', name: string, flags: readonly string[]): Stage<System> => {
    const { load, hasTls } = parseOptions([`--work=${group}`, ...flags]);
    const round = { group, name, ...steps(load as KubernetesLoad) };
    return storeStage(options, [name === ORDINARY.crowded ? besideBusyLoops(round) : round], { isQuiet: true, hasTls });
  };
  const { isShort } = options;
  const fewer = isShort ? ['--warm=2000', '--writes=200'] : [];
  return [
    stage('kubernetes', KUBERNETES, ['--pod-size=1KB-20KB', ...(isShort ? TENTH : [])]),
    // The 99th percentile of this round is published, and needs 10,000 writes.
    stage('ordinary', ORDINARY.slow, ['--writes=10000', ...fewer]),
    stage('ordinary', ORDINARY.cold, [...fewer, '--warm=0']),
    stage('ordinary', ORDINARY.busy, ['--rate=300', '--writes=6000', ...fewer]),
    stage('ordinary', ORDINARY.crowded, [...QUIET, ...fewer, '--warm=0']),
  ];
}

/** Keeps the cores busy from the round's first slice to its end. The loops are threads, so that none can outlive the benchmark. */
function besideBusyLoops(round: Round<System>): Round<System> {
  const loops: Worker[] = [];
  return {
    ...round,
    run(system) {
      while (loops.length < BUSY_LOOPS) loops.push(new Worker('for (;;);', { eval: true }));
      return round.run(system);
    },
    async finish(system) {
      await Promise.all(loops.splice(0).map((loop) => loop.terminate()));
      await round.finish?.(system);
    },
  };
}

function steps(load: KubernetesLoad): Omit<Round<System>, 'group' | 'name'> {
  const traffics = new Map<System, Traffic>();
  const slices = slicesOf(load);
  return {
    isPaced: Number.isFinite(load.rate),
    slices,
    async warm(system) {
      const [lease] = await system.grantLeases(1, EVENT_TTL_SECONDS);
      const traffic = new Traffic(load, {
        target: system.target(),
        prefix: '/registry/',
        lease: BigInt(lease!),
        compact: (revision) => system.call('KV/Compact', 'Compaction', { revision }),
        signal: new AbortController().signal,
      });
      traffics.set(system, traffic);
      await traffic.warmUp();
    },
    run: (system) => measure(system, traffics.get(system)!, slices),
    finish: async (system) => traffics.get(system)?.close(),
  };
}

async function measure(system: System, traffic: Traffic, slices: number): Promise<Metrics> {
  const { leaderPid, pids } = system;
  let anonymous = 0;
  const sample = (): void => {
    try {
      anonymous = Math.max(anonymous, ...pids.map((pid) => processMemory(pid).anonymous));
    } catch {
      // A member has exited. Its broken connection fails the round, while an error in this timer would end all rounds.
    }
  };
  const times = () => ({ leader: cpuMicros(leaderPid), main: threadMicros(leaderPid, leaderPid) });
  const countedCosts = await countCosts(pids, system.target());
  const [before, share] = [times(), system.countGenerator()];
  const timer = setInterval(sample, SAMPLE_MS);
  const { latency, lag, elapsedMs } = await traffic.slice(slices).finally(() => clearInterval(timer));
  const after = times();
  sample();
  const generatorShare = share();
  const costs = await countedCosts();
  const writes = latency.count;
  const figures = {
    diskBytes: costs.diskBytes / writes,
    syncs: costs.syncs / writes,
    leaderMicros: (after.leader - before.leader) / writes,
    mainMicros: (after.main - before.main) / writes,
    eventP99Ms: lag.quantile(0.99),
    anonymousMiB: anonymous / 2 ** 20,
  };
  return {
    ...toMetrics({ done: writes, failed: 0, elapsedMs, latency }, costs.cpuMicros, 'own'),
    histograms: { latency, events: lag },
    generatorShare,
    figures,
    note: `p99 of events ${figures.eventP99Ms.toFixed(1)} ms, ${Math.round(figures.anonymousMiB)} MiB of anonymous memory`,
  };
}
