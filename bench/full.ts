import { Histogram } from '../src/tools/bench/histogram.js';
import type { Request } from '../test/support/load/drive.js';
import { delay, driveAtRate, driveClosed, newCall, withConnections } from '../test/support/load/drive.js';
import { PUT, putMessage, RANGE, rangeMessage, TXN, txnPutsMessage } from '../test/support/load/requests.js';
import type { Metrics } from './metrics.js';
import { amountOf, quantiles, toMetrics } from './metrics.js';
import type { BenchOptions, Group } from './options.js';
import type { Round, Stage } from './stage.js';
import type { System } from './system.js';
import { storeStage } from './system.js';

const HOST = '127.0.0.1';
const PUTS_PER_TXN = 100;
const IN_FLIGHT = 16;
const VALUE = Buffer.alloc(256, 'full ');

/** Rounds on a store of `keys` keys: the fill, then the work on the full store. */
export function fullStages(options: BenchOptions): Stage<System>[] {
  const count = options.keys.toLocaleString('en');
  const once = (group: Group, name: string, run: Round<System>['run']): Round<System> => ({
    group,
    name,
    slices: 1,
    run,
  });
  const sliced = (name: string, run: Round<System>['run']): Round<System> => ({ group: 'full', name, warm: run, run });
  const closed = (next: (n: number) => Request) => (system: System) => measureClosed(system, options, next);
  const rounds: Round<System>[] = [
    { ...once('fill', `fill of ${count} keys`, (system) => fill(system, options.keys)), isNeeded: true },
    { ...once('fill', 'memory per member after the fill', residentAfter), isPaced: true },
    { ...sliced(`put, 2,000 per s, ${count} keys`, (s) => measureRate(s, options, 2000)), isPaced: true, slices: 10 },
    sliced(`put, 50 x 20, ${count} keys`, closed(putAnywhere(options))),
    { ...sliced(`range, 50 x 20, ${count} keys`, closed(rangeAnywhere(options))), isReadOnly: true },
    once('full', `longest stall of the loop, ${count} keys, puts and a compaction`, (s) => stall(s, options)),
    { ...once('restart', `restart with ${count} keys to healthy`, restart), slices: 4 },
    { ...once('restart', 'memory per member after the restart', residentAfter), isPaced: true },
  ];
  const all = once('full', `CPU for one range of ${count} keys`, (system) => rangeAll(system, options.keys));
  const prepare = (system: System) => fill(system, options.keys);
  return [storeStage(options, rounds), storeStage(options, [{ ...all, slices: 4 }], { prepare, isQuiet: true })];
}

async function rangeAll(system: System, keys: number): Promise<Metrics> {
  // A new revision, so that no answer is kept from the last slice.
  await system.call('KV/Put', 'Put', { key: key(0), value: VALUE });
  let bytes = 0;
  const metrics = await withConnections({ host: HOST, port: system.leaderPort, connections: 1 }, ([to], fail) =>
    system.cpuOf(async () => {
      to!.call(RANGE, rangeMessage(key(0), key(keys), false), { ...newCall(), onData: (_, a, b) => (bytes += b - a) });
      for (let ms = 0; to!.inFlight > 0 && ms < 60_000; ms += 5) await Promise.race([delay(5), fail]);
    }),
  );
  if (bytes < keys * VALUE.length) throw new Error(`the answer has only ${bytes} bytes`);
  return metrics;
}

function key(n: number): Buffer {
  return Buffer.from(`full/${String(n).padStart(10, '0')}`);
}

async function fill(system: System, keys: number): Promise<Metrics> {
  const batches = Math.ceil(keys / PUTS_PER_TXN);
  const latency = new Histogram();
  let issued = 0;
  let done = 0;
  let failed = 0;
  const cpu = system.cpu();
  const run = () =>
    withConnections({ host: HOST, port: system.leaderPort, connections: 4 }, async (all, fail) => {
      const began = performance.now();
      const issue = (at: number): void => {
        if (issued >= batches) return;
        const first = issued++ * PUTS_PER_TXN;
        const puts = Array.from(
          { length: Math.min(PUTS_PER_TXN, keys - first) },
          (_, i) => [key(first + i), VALUE] as const,
        );
        all[at]!.call(TXN, txnPutsMessage(puts), { ...newCall(), at: performance.now() });
      };
      for (const [at, connection] of all.entries()) {
        connection.onEnd = (call) => {
          done++;
          if (call.failed) failed++;
          latency.record(performance.now() - call.at);
          issue(at);
        };
        for (let i = 0; i < IN_FLIGHT / all.length; i++) issue(at);
      }
      while (done < batches) await Promise.race([delay(5), fail]);
      return performance.now() - began;
    });
  const [elapsedMs, stalls] = await system.probing(run);
  const spent = system.cpu() - cpu;
  await system.cluster.converged();
  return {
    perSecond: ((keys - failed * PUTS_PER_TXN) / elapsedMs) * 1000,
    operations: keys,
    failed,
    cpuMicros: spent / keys,
    latency: quantiles(latency),
    generator: 'own',
    note: `transactions of ${PUTS_PER_TXN} puts, ${IN_FLIGHT} in flight, latency of these${stalls}`,
  };
}

/** Resident memory after an idle time, when flushes and garbage collections are over. */
async function residentAfter(system: System): Promise<Metrics> {
  await delay(10_000);
  const memory = system.memory();
  const list = (pick: (m: (typeof memory)[number]) => number) =>
    memory.map((m) => Math.round(pick(m) / 2 ** 20)).join(' / ');
  const worst = Math.max(...memory.map((m) => m.resident)) / 2 ** 20;
  return amountOf(worst, 'MiB', `resident ${list((m) => m.resident)}, of it mapped files ${list((m) => m.files)}`);
}

/** Draws a key of the fill. Each slice must get other keys than the last one, which has left its own in the caches. */
const anyKey = (keys: number): Buffer => key(Math.floor(Math.random() * keys));

function putAnywhere({ keys }: BenchOptions): () => Request {
  return () => ({ path: PUT, message: putMessage(anyKey(keys), VALUE) });
}

function rangeAnywhere({ keys }: BenchOptions): () => Request {
  return () => ({ path: RANGE, message: rangeMessage(anyKey(keys), Buffer.alloc(0), false) });
}

async function measureRate(system: System, options: BenchOptions, perSecond: number): Promise<Metrics> {
  const target = { host: HOST, port: system.leaderPort, connections: 10, perSecond, next: putAnywhere(options) };
  const cpu = system.cpu();
  const result = await driveAtRate({ ...target, durationMs: options.sliceMs });
  return toMetrics(result, system.cpu() - cpu, 'own');
}

async function measureClosed(system: System, options: BenchOptions, next: (n: number) => Request): Promise<Metrics> {
  const target = { host: HOST, port: system.leaderPort, connections: 50, streams: 20, next };
  const cpu = system.cpu();
  const result = await driveClosed({ ...target, durationMs: options.sliceMs });
  return toMetrics(result, system.cpu() - cpu, 'own');
}

/** The longest answer to a put while keys are overwritten, the history compacted in the middle; of ours, the loop's too. */
async function stall(system: System, options: BenchOptions): Promise<Metrics> {
  const target = { host: HOST, port: system.leaderPort, connections: 50, streams: 20, next: putAnywhere(options) };
  const durationMs = Math.max(4000, options.durationMs);
  const [{ done, elapsedMs, latency, failed }, stalls] = await system.probing(async () => {
    const driven = driveClosed({ ...target, durationMs });
    await delay(durationMs / 2);
    await system.compact();
    return driven;
  });
  const rate = Math.round(done / (elapsedMs / 1000)).toLocaleString('en');
  const note = `longest answer at ${rate} puts per s${stalls}`;
  return { ...amountOf(latency.max, 'ms', note), failed, latency: quantiles(latency) };
}

async function restart(system: System): Promise<Metrics> {
  const names = system.cluster.names;
  await Promise.all(names.map((name) => system.cluster.stop(name)));
  const began = performance.now();
  for (const name of names) system.cluster.member(name).process.start();
  const each = await Promise.all(system.cluster.members.map((member) => system.healthy(member.endpoint, began)));
  const cpu = system.cpu();
  await system.settle();
  const note = `members ${each.map((ms) => Math.round(ms)).join(' / ')}; CPU of all three ${Math.round(cpu / 1000)} ms`;
  return amountOf(Math.max(...each), 'ms', note);
}
