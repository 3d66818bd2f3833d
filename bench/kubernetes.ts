/** The works `kubernetes` and `ordinary` of `keel bench`, with the CPU time and the memory that the members need for it. */
import type { Costs } from '../src/cli/bench/costs.js';
import { countCosts } from '../src/cli/bench/costs.js';
import { EVENT_TTL_SECONDS, measureTraffic } from '../src/cli/bench/kubernetes/traffic.js';
import type { KubernetesLoad } from '../src/cli/bench/options.js';
import { parseOptions } from '../src/cli/bench/options.js';
import type { Metrics } from './metrics.js';
import { toMetrics } from './metrics.js';
import type { BenchOptions } from './options.js';
import { cpuMicros, processMemory, threadMicros } from './proc.js';
import type { Stage } from './stage.js';
import { KUBERNETES, ORDINARY } from './summary.js';
import type { System } from './system.js';
import { storeStage } from './system.js';

const SAMPLE_MS = 100;
const TENTH = ['--nodes=500', '--pods=2000', '--writes=4000'];

/** Each run gets new members, so that its memory owes nothing to the run before. */
export function kubernetesStages(options: BenchOptions): Stage<System>[] {
  const stage = (group: 'kubernetes' | 'ordinary', name: string, flags: readonly string[]): Stage<System> => {
    const { load, hasTls } = parseOptions([`--work=${group}`, ...flags]);
    const run = (system: System) => measure(system, load as KubernetesLoad);
    return storeStage(options, [{ group, name, run }], { isQuiet: true, hasTls });
  };
  const { isShort } = options;
  const fewer = isShort ? ['--warm=2000', '--writes=200'] : [];
  return [
    stage('kubernetes', KUBERNETES, ['--pod-size=1KB-20KB', ...(isShort ? TENTH : [])]),
    stage('ordinary', ORDINARY.slow, fewer),
    stage('ordinary', ORDINARY.cold, [...fewer, '--warm=0']),
    stage('ordinary', ORDINARY.busy, ['--rate=300', '--writes=6000', ...fewer]),
  ];
}

async function measure(system: System, load: KubernetesLoad): Promise<Metrics> {
  const [lease] = await system.grantLeases(1, EVENT_TTL_SECONDS);
  const { leaderPid, pids } = system;
  const times = () => ({ all: system.cpu(), leader: cpuMicros(leaderPid), main: threadMicros(leaderPid, leaderPid) });
  let [before, share] = [times(), system.countGenerator()];
  let anonymous = 0;
  const sample = (): void => {
    try {
      anonymous = Math.max(anonymous, ...pids.map((pid) => processMemory(pid).anonymous));
    } catch {
      // A member has exited. Its broken connection fails the round, while an error in this timer would end all rounds.
    }
  };
  let timer: NodeJS.Timeout | undefined;
  let costs!: () => Promise<Costs>;
  const target = system.target();
  const { latency, lag, elapsedMs } = await measureTraffic(load, {
    target,
    prefix: '/registry/',
    lease: BigInt(lease!),
    compact: (revision) => system.call('KV/Compact', 'Compaction', { revision }),
    signal: new AbortController().signal,
    onBegin: async () => {
      costs = await countCosts(pids, target);
      [before, share] = [times(), system.countGenerator()];
      timer = setInterval(sample, SAMPLE_MS);
    },
  }).finally(() => clearInterval(timer));
  const after = times();
  sample();
  const { diskBytes, syncs } = await costs();
  const figures = {
    diskBytes: diskBytes / load.writes,
    syncs: syncs / load.writes,
    leaderMicros: (after.leader - before.leader) / load.writes,
    mainMicros: (after.main - before.main) / load.writes,
    eventP99Ms: lag.quantile(0.99),
    anonymousMiB: anonymous / 2 ** 20,
  };
  return {
    ...toMetrics({ done: load.writes, failed: 0, elapsedMs, latency }, after.all - before.all, 'own'),
    generatorShare: share(),
    figures,
    note: `p99 of events ${figures.eventP99Ms.toFixed(1)} ms, ${Math.round(figures.anonymousMiB)} MiB of anonymous memory`,
  };
}
