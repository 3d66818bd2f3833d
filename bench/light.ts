/** The work that most clusters have: a moderate rate of writes, and a container with little memory. */
import { randomBytes } from 'node:crypto';
import { delay, driveAtRate, driveClosed, newCall, withConnections } from '../test/support/load/drive.js';
import { PUT, pageMessage, putMessage, RANGE, WATCH, watchMessage } from '../test/support/load/requests.js';
import type { Metrics } from './metrics.js';
import { amountOf, toMetrics } from './metrics.js';
import type { BenchOptions } from './options.js';
import { processMemory } from './proc.js';
import type { Round, Stage } from './stage.js';
import { LIGHT } from './summary.js';
import type { System } from './system.js';
import { storeStage } from './system.js';
import { putsOf, runTool, toolStage } from './tool.js';

const HOST = '127.0.0.1';
const RATE = 1000;
const KEYS = 20_000;
const VALUE_BYTES = 3000;
/** Slices of a second each, in which the list comes four times and the compaction twice. */
const SLICES = 20;
const CONTAINER_SLICES = 3;
const RANDOM = randomBytes(2 << 20);

export function lightStages(options: BenchOptions): Stage<System>[] {
  const group = 'light';
  const seconds = new Map<System, number>();
  const light: Round<System> = {
    group,
    name: LIGHT,
    isPaced: true,
    slices: SLICES,
    warm: fill,
    run(system) {
      seconds.set(system, (seconds.get(system) ?? 0) + 1);
      return steady(system, seconds.get(system)!, 2 * options.sliceMs);
    },
  };
  const oneAtATime = (ms: number) => (system: System) => runTool(system, putsOf(256), 1, 1, Math.ceil(0.6 * ms));
  const single = { warm: oneAtATime(10 * options.sliceMs), run: oneAtATime(options.sliceMs) };
  const container = { name: 'one member in a container of 256 MiB', slices: CONTAINER_SLICES, run: inContainer };
  return [
    storeStage(options, [light], { isQuiet: true }),
    toolStage(options, [{ group, name: 'puts of 256 B, 1 client', ...single }]),
    storeStage(options, [{ group, ...container }], { isQuiet: true, size: 1, memoryLimit: 256 << 20 }),
  ];
}

/** @returns random bytes, so that compression flatters no store */
function randomValue(bytes: number): Buffer {
  const from = Math.floor(Math.random() * (RANDOM.length - bytes));
  return RANDOM.subarray(from, from + bytes);
}

const putOf = (n: number) => ({
  path: PUT,
  message: putMessage(Buffer.from(String(n % KEYS).padStart(40, '0')), randomValue(VALUE_BYTES)),
});

function fill(system: System): Promise<unknown> {
  const load = { connections: 10, streams: 20, durationMs: 0, atLeast: KEYS, next: putOf };
  return driveClosed({ host: HOST, port: system.leaderPort, ...load });
}

/** One second of puts. A list of 5,000 keys comes every 5 s, and the history before the last 10 s is compacted every 10 s. */
async function steady(system: System, second: number, durationMs: number): Promise<Metrics> {
  const beside = async (): Promise<void> => {
    if (second % 5 !== 3) return;
    await delay((Math.random() * durationMs) / 2);
    await list(system, [pageMessage(Buffer.of(0), Buffer.of(0), 5000)]);
    if (second % 10 === 3) await system.compact(10 * RATE);
  };
  const next = () => putOf(Math.floor(Math.random() * KEYS));
  const load = { host: HOST, port: system.leaderPort, connections: 10, perSecond: RATE, durationMs, next };
  const cpu = system.cpu();
  const [[puts], anonymousMiB] = await withMemory(system, () => Promise.all([driveAtRate(load), beside()]));
  const metrics = toMetrics(puts, system.cpu() - cpu, 'own');
  return { ...metrics, figures: { anonymousMiB }, note: `${Math.round(anonymousMiB)} MiB of anonymous memory` };
}

/** As under kube-apiserver: one watcher with previous values, while 8,000 keys of 10 KB are rewritten, listed and compacted. */
async function inContainer(system: System): Promise<Metrics> {
  const key = (n: number): Buffer => Buffer.from(`k${String(n).padStart(5, '0')}`);
  const end = Buffer.from('l');
  const pages = Array.from({ length: 16 }, (_, page) => pageMessage(key(500 * page), end, 500));
  let n = 0;
  const next = () => ({ path: PUT, message: putMessage(key(n++ % 8000), randomValue(10_000)) });
  const target = { host: HOST, port: system.leaderPort, connections: 1 };
  let failed = 0;
  const [, most] = await withMemory(system, () =>
    withConnections(target, async ([watcher]) => {
      watcher!.call(WATCH, watchMessage(key(0), end, 0, true), { ...newCall(), onData: () => {} }, false);
      for (let pass = 0; pass < 2; pass++) {
        failed += (await driveClosed({ ...target, streams: 8, durationMs: 0, atLeast: 4000, next })).failed;
        await list(system, pages);
        if ((await system.revision()) > 8000) await system.compact(4000);
      }
    }),
  );
  return { ...amountOf(most, 'MiB', 'anonymous memory'), failed };
}

/** Asks the leader for these ranges, one after the other. */
function list(system: System, pages: readonly Buffer[]): Promise<void> {
  return withConnections({ host: HOST, port: system.leaderPort, connections: 1 }, async ([connection], fail) => {
    for (const page of pages) {
      const call = newCall();
      const ended = new Promise((resolve) => (connection!.onEnd = resolve));
      connection!.call(RANGE, page, call);
      await Promise.race([ended, fail]);
      if (call.failed) throw new Error(`${system.label} refused a list`);
    }
  });
}

/** @returns the result of the work, and the most anonymous memory that the leader had meanwhile, in MiB */
async function withMemory<T>(system: System, work: () => Promise<T>): Promise<[T, number]> {
  const pid = system.leaderPid;
  let most = processMemory(pid).anonymous;
  const timer = setInterval(() => (most = Math.max(most, processMemory(pid).anonymous)), 100);
  const result = await work().finally(() => clearInterval(timer));
  return [result, most / 2 ** 20];
}
