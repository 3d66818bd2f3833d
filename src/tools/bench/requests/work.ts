import { KeelError } from '../../../client/index.js';
import { injectFaults } from '../faults.js';
import type { RequestLoad } from '../options.js';
import type { FaultMark } from '../results/result.js';
import { LATENCY_ROWS, rateRow } from '../rows.js';
import { whole } from '../text.js';
import type { Findings, Run, Site, Slice, Work } from '../work.js';
import { rateOf, SILENCE_MS } from '../work.js';
import { putsWithin } from './allowance.js';
import type { Burst } from './generator.js';
import { RequestGenerator } from './generator.js';
import { Failures } from './tally.js';

const WARM_UP_MS = 2000;
/** V8 optimizes code after a number of calls, which a low rate would not reach in those seconds. */
const PACED_WARM_UP = { puts: 20_000, msMax: 10_000 };
const SLICE_MS = 800;
/** A comparison of a very short or very long duration changes the length of its slices instead of their number. */
const SLICES = { min: 4, max: 100 };

/** `--work puts`: plain puts for a given time. */
export function requestWork(load: RequestLoad): Work<RequestRun> {
  const isPaced = Number.isFinite(load.rate);
  return {
    title: `Puts of ${whole(load.valueBytes)} bytes, ${paceOf(load)} for ${load.durationMs / 1000} s.`,
    unit: 'puts/s',
    valueBytes: load.valueBytes,
    isPaced,
    renewsRoom: load.compacts,
    hasFaults: load.faults.length > 0,
    // A break between two slices would let a store work off its backlog, or hold its election, unseen.
    slices: isPaced || load.faults.length > 0 ? 1 : slicesOf(load),
    rows: [rateRow('puts/s'), ...LATENCY_ROWS],
    adviceFor: (bytesMax) => (putsWithin(load, bytesMax) < 4 * load.clients ? 'use fewer --clients' : undefined),
    open: async (site) => new RequestRun(load, site),
  };
}

function paceOf({ p99LimitMs, rate, clients }: RequestLoad): string {
  if (p99LimitMs !== null) return `at rising rates up to a p99 of ${p99LimitMs} ms, each`;
  return Number.isFinite(rate) ? `${whole(rate)} a second,` : `${whole(clients)} at a time,`;
}

const slicesOf = ({ durationMs }: RequestLoad): number =>
  Math.min(SLICES.max, Math.max(SLICES.min, Math.round(durationMs / SLICE_MS)));

const causesOf = ({ byCause }: Failures): string =>
  [...byCause].map(([cause, count]) => `${cause} (${whole(count)})`).join('; ');

/** The warm-up may use a quarter of the site's bytes, and the slices share the rest. */
export class RequestRun implements Run {
  /** Puts a second during the warm-up. */
  warmRate = 0;
  readonly #load: RequestLoad;
  readonly #site: Site;
  readonly #generator: RequestGenerator;
  #faults: FaultMark[] = [];
  #failedBeforeFaults: number | undefined;
  #slicesDone = 0;

  constructor(load: RequestLoad, site: Site) {
    this.#load = load;
    this.#site = site;
    this.#generator = new RequestGenerator(load, site);
  }

  get putsLeft(): number {
    const { allowance, sent } = this.#generator;
    return allowance.isRenewable ? Infinity : allowance.puts - sent;
  }

  get isCutShort(): boolean {
    return this.#generator.cutShortBy !== null || this.#site.signal.aborted;
  }

  async warmUp(): Promise<void> {
    const generator = this.#generator;
    await generator.pool.opened();
    const began = performance.now();
    this.warmRate = rateOf(await generator.send(this.#warmUpBurst()));
    const seconds = (performance.now() - began) / 1000;
    this.#site.tell(`warmed up with ${whole(generator.sent)} puts in ${seconds.toFixed(1)} s.`);
    if (generator.failures.count > 0)
      this.#site.fail(`puts failed during the warm-up: ${causesOf(generator.failures)}`);
    generator.failures = new Failures();
    generator.cutShortBy = null;
  }

  /** A running cluster may have other clients, so it never gets more than the rate. */
  #warmUpBurst(): Burst {
    const { rate, durationMs } = this.#load;
    const putsMax = Math.floor(this.#generator.allowance.puts / 4);
    if (!Number.isFinite(rate) || this.#site.members === undefined)
      return { durationMs: Math.min(WARM_UP_MS, durationMs), rate, putsMax };
    return { durationMs: PACED_WARM_UP.msMax, rate: Infinity, putsMax: Math.min(PACED_WARM_UP.puts, putsMax) };
  }

  async slice(slices: number): Promise<Slice[]> {
    const { durationMs, rate, faults } = this.#load;
    const onFault = () => (this.#failedBeforeFaults ??= this.#generator.failures.count);
    const loadEnded = new AbortController();
    const injected = injectFaults(this.#load, this.#site, loadEnded.signal, onFault);
    try {
      return await this.send({
        durationMs: durationMs / slices,
        rate,
        putsMax: Math.max(1, Math.floor(this.putsLeft / (slices - this.#slicesDone++))),
        slices: Number.isFinite(rate) && faults.length === 0 ? slicesOf(this.#load) : 1,
      });
    } finally {
      loadEnded.abort();
      this.#faults = await injected;
    }
  }

  async send(burst: Burst): Promise<Slice[]> {
    const slices = await this.#site.timeline.during(() => this.#generator.send(burst));
    // The compaction must not run in the other store's turn.
    await this.#generator.allowance.compaction;
    return slices;
  }

  async finish(): Promise<Findings> {
    const { failures, cutShortBy, pool, allowance } = this.#generator;
    const { note, fail, members, signal } = this.#site;
    if (cutShortBy === 'bytes') note('ended early, at the limit of bytes.');
    if (cutShortBy === 'silence') fail(`ended early, since no put was acknowledged for ${SILENCE_MS / 1000} s`);
    for (const [endpoint, why] of pool.unreached)
      fail(`${endpoint} got no puts, since it could not be reached: ${why}`);
    if (members === undefined) for (const endpoint of pool.interrupted) note(`connections to ${endpoint} were lost.`);
    const areFailuresExpected = this.#failedBeforeFaults === 0;
    if (failures.count > 0) (areFailuresExpected ? note : fail)(`puts failed: ${causesOf(failures)}`);
    const missing = await this.#checkVersions();
    if (members === undefined && this.#load.compacts && !signal.aborted)
      await allowance.compact().catch((err) => fail(`the last compaction failed: ${err.message}`));
    return { missing, failures: Object.fromEntries(failures.byCause), faults: this.#faults };
  }

  close(): Promise<void> {
    return this.#generator.close();
  }

  /** @returns the number of acknowledged puts that are missing; null if that is unknown */
  async #checkVersions(): Promise<number | null> {
    const { note, fail, signal } = this.#site;
    try {
      signal.throwIfAborted();
      const { missing, surplus, example } = await this.#generator.versions.check(this.#generator.sent);
      if (missing > 0) fail(`the store has lost ${whole(missing)} of the acknowledged puts`);
      if (surplus > 0)
        fail(`the versions are too high by ${whole(surplus)}: a rejected, repeated or foreign put was applied`);
      if (example !== undefined) fail(example);
      return missing;
    } catch (err) {
      if (signal.aborted) return null;
      const isWriteOnly = err instanceof KeelError && err.code === 'ERR_PERMISSION_DENIED';
      (isWriteOnly ? note : fail)(`the keys could not be checked for lost puts: ${(err as Error).message}`);
      return null;
    }
  }
}
