import { threadsMicros } from '../src/tools/bench/method/rest.js';
import type { Request } from '../test/support/load/drive.js';
import { delay, driveClosed } from '../test/support/load/drive.js';
import { PUT, putMessage, RANGE, rangeMessage } from '../test/support/load/requests.js';
import { onPath } from '../test/support/programs/binaries.js';
import { driveFanOut } from './load/fan-out.js';
import { runH2load } from './load/h2load.js';
import { sendPuts } from './load/puts.js';
import type { Measured, Metrics } from './metrics.js';
import { amountOf, toMetrics } from './metrics.js';
import type { BenchOptions, Group, Load } from './options.js';
import { perfRound } from './perf.js';
import type { Round, Stage } from './stage.js';
import type { System } from './system.js';
import { storeStage } from './system.js';
import { killLeader } from './takeover.js';

const HOST = '127.0.0.1';
const KEYS = 1000;
const VALUE_BYTES = 256;
/** Puts that a system has seen before anything is measured, */
const WARM_PUTS = 30_000;
/** unless that would take longer. */
const WARM_MS_MAX = 20_000;
/** Answers to a closed round's own load before it is measured: with one client, the compiler needs seconds for them. */
const WARM_ANSWERS = 8000;
const WARM_SLICES_MAX = 10;
/** An idle cluster is left alone for so many times the duration before it is measured. */
const REST_FACTOR = 7;
/** Slices of a round at a fixed rate. */
const PACED_SLICES = 8;

/** Rounds on a small store, driven by h2load or our own generator. */
export function smallStages(options: BenchOptions): Stage<System>[] {
  const h2load = options.generator === 'auto' ? onPath('h2load') : undefined;
  const main = options.loads[0]!;
  const put: Request = { path: PUT, message: putMessage(key(0), Buffer.alloc(VALUE_BYTES, 'value ')) };
  const range = (serializable: boolean): Request => ({
    path: RANGE,
    message: rangeMessage(key(0), Buffer.alloc(0), serializable),
  });
  const all: Request = { path: RANGE, message: rangeMessage(Buffer.from('bench/'), Buffer.from('bench0'), false) };
  const closed = (group: Group, name: string, load: Load, request: Request, at: Closed['at']): Round<System> => ({
    group,
    name: `${name}, ${at}, ${load.connections} x ${load.streams}`,
    ...closedSteps({ load, request, at, h2load, sliceMs: options.sliceMs }),
  });
  const small = (group: Group, name: string, run: Round<System>['run']): Round<System> => ({
    group,
    name,
    warm: run,
    run,
  });
  const list = [
    ...options.loads.map((load) => closed('put', 'put', load, put, 'leader')),
    closed('put', 'put', main, put, 'follower'),
    closed('range', 'range, linearizable', main, range(false), 'leader'),
    closed('range', 'range, linearizable', main, range(false), 'follower'),
    closed('range', 'range, serializable', main, range(true), 'leader'),
    closed('range', 'range of 1,000 keys', { connections: 10, streams: 2 }, all, 'leader'),
    ...options.matrix.flatMap((load) => [
      closed('matrix', 'matrix: put', load, put, 'leader'),
      closed('matrix', 'matrix: range', load, range(false), 'leader'),
    ]),
    ...options.watchers.map((watchers) =>
      small('watch', `watch, 1 writer, ${watchers.toLocaleString('en')} watchers of one prefix`, (system) =>
        measureFanOut(system, options, watchers),
      ),
    ),
    perfRound(),
    idleRound('idle', options),
  ];
  const kill: Round<System> = {
    group: 'failover',
    name: 'kill -9 of the leader to the next acknowledged put',
    slices: options.kills,
    run: killLeader,
  };
  const setup = { prepare: (system: System) => prepare(system, options) };
  return [
    storeStage(options, list, setup),
    storeStage(options, [kill], setup),
    storeStage(options, [idleRound('idle, never used', options)]),
  ];
}

/** Fills the store with what the ranges read, and lets compilers and caches settle. */
async function prepare(system: System, options: BenchOptions): Promise<void> {
  const puts = { prefix: 'bench/', keys: KEYS, valueBytes: VALUE_BYTES, clients: 100, connections: 10 };
  const filled = await sendPuts(system.leaderPort, puts, {
    rate: Infinity,
    durationMs: WARM_MS_MAX,
    requestsMax: WARM_PUTS,
  });
  const last = await system.call('KV/Range', 'Range', { key: key(KEYS - 1) });
  if (Number(last.count) !== 1) throw new Error(`${system.label} lacks the key ${key(KEYS - 1)} after the warm-up`);
  let n = 0;
  const target = { host: HOST, port: system.leaderPort, connections: 10, streams: 10 };
  const reads = () => ({ path: RANGE, message: rangeMessage(key(n++ % KEYS), Buffer.alloc(0), false) });
  const read = await driveClosed({ ...target, durationMs: Math.max(500, options.durationMs / 4), next: reads });
  if (filled.failed + read.failed > 0)
    throw new Error(`${system.label} refused ${filled.failed + read.failed} requests`);
}

function key(n: number): Buffer {
  return Buffer.from(`bench/${String(n).padStart(4, '0')}`);
}

interface Closed {
  readonly load: Load;
  readonly request: Request;
  readonly at: 'leader' | 'follower';
  readonly h2load: string | undefined;
  readonly sliceMs: number;
}

function closedSteps({ load, request, at, h2load, sliceMs }: Closed): Omit<Round<System>, 'group' | 'name'> {
  const isReadOnly = request.path === RANGE;
  const portOf = (system: System): number => (at === 'leader' ? system.leaderPort : system.followerPorts[0]!);
  /** The rate of each system in its warm-up, from which h2load gets the number of requests for a slice. */
  const rates = new Map<System, number>();
  const drive = async (system: System): Promise<Measured> => {
    const target = { host: HOST, port: portOf(system), ...load };
    if (!h2load) return driveClosed({ ...target, durationMs: sliceMs, next: () => request });
    const count = Math.max(
      4 * load.connections * load.streams,
      Math.round(((rates.get(system) ?? 0) * sliceMs) / 1000),
    );
    const result = await runH2load({ ...target, program: h2load, folder: system.cluster.dir, count, request });
    return { ...result, latency: null };
  };
  return {
    isReadOnly,
    async warm(system) {
      // h2load takes any HTTP answer for a success, so our own generator looks first.
      const probe = { host: HOST, port: portOf(system), connections: 1, streams: 1, durationMs: 50 };
      const { failed } = await driveClosed({ ...probe, next: () => request });
      if (failed > 0) throw new Error(`${system.label} refuses ${request.path}`);
      for (let i = 0, answers = 0; i < WARM_SLICES_MAX && answers < WARM_ANSWERS; i++) {
        const { done, elapsedMs } = await drive(system);
        answers += done;
        rates.set(system, (1000 * done) / elapsedMs);
      }
    },
    async run(system) {
      const revision = await system.revision();
      const cpu = system.cpu();
      const share = system.countGenerator();
      const result = await drive(system);
      const metrics = { ...toMetrics(result, system.cpu() - cpu, h2load ? 'h2load' : 'own'), generatorShare: share() };
      // The generator does not read the answers, so check that the acknowledged writes happened.
      if (!isReadOnly) metrics.failed += Math.max(0, result.done - ((await system.revision()) - revision));
      return metrics;
    },
  };
}

async function measureFanOut(system: System, options: BenchOptions, watchers: number): Promise<Metrics> {
  const cpu = system.cpu();
  const share = system.countGenerator();
  const { puts, failed, events, missing, elapsedMs, latency } = await driveFanOut({
    host: HOST,
    writerPort: system.leaderPort,
    watcherPorts: [system.leaderPort, ...system.followerPorts],
    watchers,
    inFlight: 4,
    durationMs: options.sliceMs,
  });
  const metrics = toMetrics({ done: events, failed: failed + missing, elapsedMs, latency }, system.cpu() - cpu, 'own');
  return { ...metrics, generatorShare: share(), note: `${puts} puts, metrics per event` };
}

/** Measures all systems at the same time, once they have done what the rounds before left them to do. */
function idleRound(name: string, { durationMs, sliceMs }: BenchOptions): Round<System> {
  const restMs = REST_FACTOR * durationMs;
  return {
    group: 'idle',
    name,
    isPaced: true,
    slices: PACED_SLICES,
    warm: () => delay(restMs),
    run: (system) => measureIdle(system, 2 * sliceMs, restMs),
  };
}

async function measureIdle(system: System, durationMs: number, restMs: number): Promise<Metrics> {
  const cpu = () => system.pids.reduce((sum, pid) => sum + threadsMicros(pid), 0);
  const before = cpu();
  await delay(durationMs);
  const perSecond = (cpu() - before) / (durationMs / 1000);
  const files = Math.round(Math.max(...system.memory().map(({ files }) => files)) / 2 ** 20);
  const memory = system.resident().map((bytes) => Math.round(bytes / 2 ** 20));
  return {
    ...amountOf(
      Math.max(...memory),
      'MiB',
      `after ${restMs / 1000} s; CPU per second; memory ${memory.join(' / ')}, of it program and mapped files ${files}`,
    ),
    cpuMicros: perSecond,
  };
}
