/** Finds the highest rate of puts that a store holds for two minutes. Shorter loads miss its periodic work, such as compactions. */
import { rest } from '../src/tools/bench/method/rest.js';
import { Timeline } from '../src/tools/bench/timeline.js';
import { sendPuts } from './load/puts.js';
import type { Metrics } from './metrics.js';
import { toMetrics } from './metrics.js';
import type { BenchOptions } from './options.js';
import type { Stage } from './stage.js';
import { SUSTAINED } from './summary.js';
import type { System } from './system.js';
import { storeStage } from './system.js';

const PUTS = { prefix: 'sustained/', keys: 10_000, valueBytes: 256, clients: 1000, connections: 10 };
const P99_MS_MAX = 100;
const FULL_SPEED_MS = 10_000;
/** Each attempt has this part of the rate of the attempt before it. */
const STEP = 0.85;
const ATTEMPTS_MAX = 20;

export function sustainedStage(options: BenchOptions): Stage<System> {
  const run = (system: System) => highestRate(system, options.isShort ? 10_000 : 120_000);
  return storeStage(options, [{ group: 'sustained', name: SUSTAINED, slices: 1, run }], { isQuiet: true });
}

/** Begins above the store's full speed, and lowers the rate until an attempt succeeds. */
async function highestRate(system: System, durationMs: number): Promise<Metrics> {
  const atFullSpeed = () => sendPuts(system.leaderPort, PUTS, { rate: Infinity, durationMs: FULL_SPEED_MS });
  // The first seconds only warm up: a new member is slow until its code is compiled.
  await atFullSpeed();
  const full = await atFullSpeed();
  for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
    const rate = Number((((1000 * full.done) / full.elapsedMs) * STEP ** (attempt - 1)).toPrecision(2));
    await system.call('KV/Compact', 'Compaction', { revision: await system.revision(), physical: true });
    await rest(system.pids, system.flushMs);
    const slowPuts = new SlowPuts((rate * durationMs) / 1000 / 100);
    const result = await sendPuts(system.leaderPort, PUTS, { rate, durationMs }, slowPuts.site);
    const holds = result.failed === 0 && !slowPuts.site.signal.aborted;
    console.error(
      `${system.label}: ${rate} puts per second ${holds ? 'held' : 'missed'} after ${Math.round(result.elapsedMs / 1000)} s`,
    );
    if (holds) return { ...toMetrics(result, 0, 'own'), perSecond: rate };
  }
  throw new Error(`${system.label} has held no rate within a p99 of ${P99_MS_MAX} ms`);
}

/** Ends an attempt as soon as it has too many slow puts to succeed. */
class SlowPuts extends Timeline {
  readonly #abort = new AbortController();
  readonly site = { timeline: this, signal: this.#abort.signal };
  #allowed: number;

  constructor(allowed: number) {
    super('puts/s', console.error);
    this.#allowed = allowed;
  }

  override record(_now: number, latencyMs: number | null): void {
    if (latencyMs === null || (latencyMs > P99_MS_MAX && --this.#allowed < 0)) this.#abort.abort();
  }
}
