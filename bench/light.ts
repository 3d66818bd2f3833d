/** The work that most clusters have: a moderate rate of writes, and a container with little memory. */
import { randomBytes } from 'node:crypto';
import { delay, driveClosed, newCall, withConnections } from './load/drive.js';
import { PUT, pageMessage, putMessage, RANGE, WATCH, watchMessage } from './load/requests.js';
import type { Metrics } from './metrics.js';
import { amountOf } from './metrics.js';
import type { BenchOptions } from './options.js';
import { processMemory } from './proc.js';
import type { Round, Stage } from './stage.js';
import type { System } from './system.js';
import { storeStage } from './system.js';
import { runTool } from './tool.js';

const HOST = '127.0.0.1';
const RATE = 1000;
const KEYS = 20_000;
const LIST_EVERY_MS = 5000;
const putsOf = (bytes: number): string => `put --key-size 40 --key-space-size ${KEYS} --val-size ${bytes}`;

export function lightStages(options: BenchOptions): Stage<System>[] {
  const round = (name: string, run: Round<System>['run']): Round<System> => ({ group: 'light', name, run });
  const single = (system: System, total: number) => runTool(system, putsOf(256), 1, 1, total);
  const prepare = async (system: System): Promise<void> => {
    await runTool(system, putsOf(3000), 10, 200, KEYS);
    await single(system, 6000);
  };
  const rounds = [
    round('1,000 puts a second of 3 KB', (system) => steady(system, 5 * options.durationMs)),
    round('puts of 256 B, 1 client', (system) => single(system, 500).then(() => single(system, 3000))),
  ];
  const container = round('one member in a container of 256 MiB', inContainer);
  return [
    { ...storeStage(options, rounds, { isQuiet: true, prepare }), isReused: true },
    storeStage(options, [container], { isQuiet: true, size: 1, memoryLimit: 256 << 20 }),
  ];
}

/** Puts at a fixed rate, with a list of 5,000 keys every 5 s. The history before the last 10 s is compacted every 10 s. */
async function steady(system: System, durationMs: number): Promise<Metrics> {
  let isRunning = true;
  const beside = async (): Promise<void> => {
    await delay(LIST_EVERY_MS / 2);
    for (let n = 0; isRunning; n++) {
      const next = performance.now() + LIST_EVERY_MS;
      await list(system, [pageMessage(Buffer.of(0), Buffer.of(0), 5000)]);
      if (n % 2 === 0) await system.compact(10 * RATE);
      while (isRunning && performance.now() < next) await delay(100);
    }
  };
  const puts = () =>
    runTool(system, `${putsOf(3000)} --rate ${RATE}`, 10, 200, Math.round((RATE * durationMs) / 1000)).finally(() => {
      isRunning = false;
    });
  const [[metrics], anonymousMiB] = await withMemory(system, () => Promise.all([puts(), beside()]));
  await system.rest();
  return { ...metrics, figures: { anonymousMiB }, note: `${Math.round(anonymousMiB)} MiB of anonymous memory` };
}

/** As under kube-apiserver: one watcher with previous values, while 8,000 keys of 10 KB are rewritten, listed and compacted. */
async function inContainer(system: System): Promise<Metrics> {
  const key = (n: number): Buffer => Buffer.from(`k${String(n).padStart(5, '0')}`);
  const end = Buffer.from('l');
  const random = randomBytes(2 << 20);
  const pages = Array.from({ length: 16 }, (_, page) => pageMessage(key(500 * page), end, 500));
  let n = 0;
  const next = () => ({ path: PUT, message: putMessage(key(n % 8000), random.subarray(80 * n, 80 * n++ + 10_000)) });
  const target = { host: HOST, port: system.leaderPort, connections: 1 };
  let failed = 0;
  const [, most] = await withMemory(system, () =>
    withConnections(target, async ([watcher]) => {
      watcher!.call(WATCH, watchMessage(key(0), end, 0, true), { ...newCall(), onData: () => {} }, false);
      for (let pass = 0; pass < 6; pass++) {
        failed += (await driveClosed({ ...target, streams: 8, durationMs: 0, atLeast: 4000, next })).failed;
        await list(system, pages);
        if (pass > 0) await system.compact(4000);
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
  let most = 0;
  const timer = setInterval(() => (most = Math.max(most, processMemory(pid).anonymous)), 100);
  const result = await work().finally(() => clearInterval(timer));
  return [result, most / 2 ** 20];
}
