import { delay, newCall, withConnections } from '../test/support/load/drive.js';
import { RANGE, rangeMessage, TXN, txnPutsMessage } from '../test/support/load/requests.js';
import type { Metrics } from './metrics.js';
import type { BenchOptions } from './options.js';
import type { Round, Stage } from './stage.js';
import type { System } from './system.js';
import { storeStage } from './system.js';

const HOST = '127.0.0.1';
const PUTS_PER_TXN = 100;
const IN_FLIGHT = 16;
const VALUE = Buffer.alloc(256, 'full ');

/** A round on a store of `keys` keys. */
export function fullStage(options: BenchOptions): Stage<System> {
  const { keys } = options;
  const round: Round<System> = {
    group: 'full',
    name: `CPU for one range of ${keys.toLocaleString('en')} keys`,
    slices: 4,
    run: (system) => rangeAll(system, keys),
  };
  return storeStage(options, [round], { prepare: (system) => fill(system, keys), isQuiet: true });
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

async function fill(system: System, keys: number): Promise<void> {
  const batches = Math.ceil(keys / PUTS_PER_TXN);
  let issued = 0;
  let done = 0;
  let failed = 0;
  await withConnections({ host: HOST, port: system.leaderPort, connections: 4 }, async (all, fail) => {
    const issue = (at: number): void => {
      if (issued >= batches) return;
      const first = issued++ * PUTS_PER_TXN;
      const puts = Array.from(
        { length: Math.min(PUTS_PER_TXN, keys - first) },
        (_, i) => [key(first + i), VALUE] as const,
      );
      all[at]!.call(TXN, txnPutsMessage(puts), newCall());
    };
    for (const [at, connection] of all.entries()) {
      connection.onEnd = (call) => {
        done++;
        if (call.failed) failed++;
        issue(at);
      };
      for (let i = 0; i < IN_FLIGHT / all.length; i++) issue(at);
    }
    while (done < batches) await Promise.race([delay(5), fail]);
  });
  if (failed > 0) throw new Error(`${system.label} rejected ${failed} of ${batches} transactions`);
  await system.cluster.converged();
}
