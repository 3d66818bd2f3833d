import { PROGRAM } from '../../../tools/terminal/about.js';
import { Exit, Fail } from '../../../tools/terminal/fail.js';
import { Progress } from '../../../tools/terminal/progress.js';
import type { Context } from '../../common/context.js';
import { interruption } from '../interruption.js';
import { cleanUp, loadOf, mustBeUnused, putMany, reportErrors } from './check.js';

/** `limit` is the number of writes per second. */
const LOADS = {
  s: { limit: 150, clients: 50, seconds: 60 },
  m: { limit: 1000, clients: 200, seconds: 60 },
  l: { limit: 8000, clients: 500, seconds: 60 },
  xl: { limit: 15000, clients: 1000, seconds: 60 },
};

const KEY_BYTES = 256;
const VALUE_BYTES = 1024;
/** Limits to pass: fraction of the requested rate; slowest request and standard deviation in seconds. */
const RATE_MIN = 0.9;
const SLOWEST_MAX = 0.5;
const STDDEV_MAX = 0.1;

/** Checks whether the cluster sustains a rate of writes for a minute. An interrupt ends the minute early. */
export async function runCheckPerf(context: Context): Promise<void> {
  const { limit, clients, seconds } = loadOf(context, LOADS);
  const prefix = context.flags.string('prefix');
  await mustBeUnused(context, prefix, (keys) => `'${PROGRAM} del --prefix ${keys}'`);
  const { signal } = interruption(context.io);
  const progress = new Progress(context.io);
  const start = performance.now();
  const pace = new Pace(limit, seconds);
  const load = { clients, prefix, keyBytes: KEY_BYTES, valueBytes: VALUE_BYTES };
  const stats = await putMany(
    context,
    load,
    () => !signal.aborted && pace.next(),
    () => progress.show('Seconds', Math.floor((performance.now() - start) / 1000), seconds),
  );
  progress.clear();
  await cleanUp(context, prefix);

  const { io } = context;
  let ok = reportErrors(context, stats);
  const rate = Math.floor(stats.rps) + 1;
  const judge = (passes: boolean, pass: string, fail: string): void => {
    io.out(`${passes ? pass : fail}\n`);
    ok &&= passes;
  };
  judge(
    stats.rps / limit > RATE_MIN,
    `PASS: Throughput is ${rate} writes/s`,
    `FAIL: Throughput too low: ${rate} writes/s`,
  );
  const slowest = stats.slowest.toFixed(6);
  judge(
    stats.slowest <= SLOWEST_MAX,
    `PASS: Slowest request took ${slowest}s`,
    `Slowest request took too long: ${slowest}s`,
  );
  const stddev = stats.stddev.toFixed(6);
  judge(stats.stddev <= STDDEV_MAX, `PASS: Stddev is ${stddev}s`, `Stddev too high: ${stddev}s`);
  io.out(ok ? 'PASS\n' : 'FAIL\n');
  if (!ok) throw new Fail(Exit.ERROR, null);
}

/** Spreads requests evenly over time, until the end. */
class Pace {
  readonly #stepMs: number;
  readonly #end: number;
  #at = performance.now();

  constructor(perSecond: number, seconds: number) {
    this.#stepMs = 1000 / perSecond;
    this.#end = this.#at + seconds * 1000;
  }

  async next(): Promise<boolean> {
    const now = performance.now();
    // Skips the slots that were missed.
    this.#at = Math.max(this.#at + this.#stepMs, now);
    const at = this.#at;
    if (at >= this.#end) return false;
    if (at > now) await new Promise((resolve) => setTimeout(resolve, at - now));
    return true;
  }
}
