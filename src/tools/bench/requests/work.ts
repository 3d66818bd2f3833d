import { KeelError } from '../../../client/index.js';
import { injectFaults } from '../faults.js';
import type { RequestLoad } from '../options.js';
import { isSweep, nounOf, readPercentOf } from '../options.js';
import type { FaultMark } from '../results/result.js';
import { KIND_ROWS, LATENCY_ROWS, rateRow } from '../rows.js';
import { whole } from '../text.js';
import type { Findings, Run, Site, Slice, Work } from '../work.js';
import { rateOf, SILENCE_MS } from '../work.js';
import { putsWithin } from './allowance.js';
import type { Burst } from './generator.js';
import { RequestGenerator } from './generator.js';
import { Failures } from './tally.js';

const WARM_UP_MS = 2000;
/** V8 optimizes code after a number of calls, which a low rate would not reach in those seconds. */
const PACED_WARM_UP = { requests: 20_000, msMax: 10_000 };
const SLICE_MS = 800;
/** A comparison of a very short or very long duration changes the length of its slices instead of their number. */
const SLICES = { min: 4, max: 100 };

/** `--work puts`, `reads` and `mixed`: plain requests for a given time. */
export function requestWork(load: RequestLoad): Work<RequestRun> {
  const isPaced = Number.isFinite(load.rate);
  return {
    title: `${subjectOf(load)} of ${whole(load.valueBytes)} bytes, ${paceOf(load)} for ${load.durationMs / 1000} s.`,
    noun: nounOf(load),
    valueBytes: load.valueBytes,
    isPaced,
    renewsRoom: load.compacts && load.work !== 'reads',
    hasFaults: load.faults.length > 0,
    // A break between two slices would let a store work off its backlog, or hold its election, unseen.
    slices: isPaced || load.faults.length > 0 ? 1 : slicesOf(load),
    rows: [rateRow(`${nounOf(load)}/s`), ...LATENCY_ROWS, ...(load.work === 'mixed' ? KIND_ROWS : [])],
    adviceFor: (bytesMax) => adviceFor(load, putsWithin(load, bytesMax)),
    open: async (site) => new RequestRun(load, site),
  };
}

/** @param puts the number that fit into the site */
function adviceFor({ work, keys, clients }: RequestLoad, puts: number): string | undefined {
  if (work !== 'puts' && puts < 2 * keys) return 'use fewer --keys';
  return work !== 'reads' && puts < 4 * clients ? 'use fewer --clients' : undefined;
}

function subjectOf({ work, readPercent }: RequestLoad): string {
  if (work === 'mixed') return `Linearizable reads (${readPercent} %) and puts`;
  return work === 'reads' ? 'Linearizable reads' : 'Puts';
}

function paceOf(load: RequestLoad): string {
  const { p99LimitMs, rate, clients } = load;
  if (isSweep(load)) return `at rising rates up to a p99 of ${p99LimitMs} ms, each`;
  return Number.isFinite(rate) ? `${whole(rate)} a second,` : `${whole(clients)} at a time,`;
}

const slicesOf = ({ durationMs }: RequestLoad): number =>
  Math.min(SLICES.max, Math.max(SLICES.min, Math.round(durationMs / SLICE_MS)));

const causesOf = ({ byCause }: Failures): string =>
  [...byCause].map(([cause, count]) => `${cause} (${whole(count)})`).join('; ');

/** The warm-up may use a quarter of the site's bytes, and the slices share the rest. */
export class RequestRun implements Run {
  /** Requests a second during the warm-up. */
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

  /** The number of requests that the site's bytes still allow. */
  get requestsLeft(): number {
    const { allowance, putsSent } = this.#generator;
    return allowance.isRenewable ? Infinity : this.#requestsWith(allowance.puts - putsSent);
  }

  get isCutShort(): boolean {
    return this.#generator.cutShortBy !== null || this.#site.signal.aborted;
  }

  async warmUp(): Promise<void> {
    const generator = this.#generator;
    await generator.pool.opened();
    if (this.#load.work !== 'puts') await this.#writeKeys();
    const noun = nounOf(this.#load);
    const [began, sentBefore] = [performance.now(), generator.sent];
    this.warmRate = rateOf(await generator.send(this.#warmUpBurst()));
    const seconds = (performance.now() - began) / 1000;
    this.#site.tell(`warmed up with ${whole(generator.sent - sentBefore)} ${noun} in ${seconds.toFixed(1)} s.`);
    if (generator.failures.count > 0)
      this.#site.fail(`${noun} failed during the warm-up: ${causesOf(generator.failures)}`);
    generator.failures = new Failures();
    generator.cutShortBy = null;
  }

  /** @returns the number of requests of the load that include so many puts */
  #requestsWith(puts: number): number {
    const putPercent = 100 - readPercentOf(this.#load);
    return putPercent === 0 ? Infinity : Math.floor((100 * puts) / putPercent);
  }

  /** A running cluster may have other clients, so it never gets more than the rate. */
  get #unmeasuredRate(): number {
    return this.#site.members === undefined ? this.#load.rate : Infinity;
  }

  /** Writes each key once, so that no read may come back empty. */
  async #writeKeys(): Promise<void> {
    const generator = this.#generator;
    const { keys } = this.#load;
    this.#site.tell(`writing ${whole(keys)} keys for the reads.`);
    while (generator.putsSent < keys && !this.#site.signal.aborted) {
      const requestsMax = keys - generator.putsSent;
      await generator.send({ durationMs: 2 * SILENCE_MS, rate: this.#unmeasuredRate, requestsMax, readPercent: 0 });
      if (generator.failures.count > 0 || generator.cutShortBy === 'silence')
        throw new Error(
          `the keys for the reads could not be written: ${causesOf(generator.failures) || 'no response'}`,
        );
    }
  }

  #warmUpBurst(): Burst {
    const { rate, durationMs } = this.#load;
    const requestsMax = this.#requestsWith(Math.floor(this.#generator.allowance.puts / 4));
    if (rate === this.#unmeasuredRate) return { durationMs: Math.min(WARM_UP_MS, durationMs), rate, requestsMax };
    return {
      durationMs: PACED_WARM_UP.msMax,
      rate: Infinity,
      requestsMax: Math.min(PACED_WARM_UP.requests, requestsMax),
    };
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
        requestsMax: Math.max(1, Math.floor(this.requestsLeft / (slices - this.#slicesDone++))),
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
    const noun = nounOf(this.#load);
    if (cutShortBy === 'bytes') note('ended early, at the limit of bytes.');
    if (cutShortBy === 'silence') fail(`ended early, since no request succeeded for ${SILENCE_MS / 1000} s`);
    for (const [endpoint, why] of pool.unreached)
      fail(`${endpoint} got no ${noun}, since it could not be reached: ${why}`);
    if (members === undefined) for (const endpoint of pool.interrupted) note(`connections to ${endpoint} were lost.`);
    const areFailuresExpected = this.#failedBeforeFaults === 0 && !failures.hasWrongAnswer;
    if (failures.count > 0) (areFailuresExpected ? note : fail)(`${noun} failed: ${causesOf(failures)}`);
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
      const { missing, surplus, example } = await this.#generator.versions.check(this.#generator.putsSent);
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
