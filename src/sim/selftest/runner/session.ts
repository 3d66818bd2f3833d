import { appendFileSync } from 'node:fs';
import { explain } from '../../report/explain.js';
import { writePicture } from '../../report/picture.js';
import type { Report } from '../../report/report.js';
import type { FaultEvent } from '../faults/kinds.js';
import type { SimOptions } from '../options.js';
import { drawOptions } from '../run/draw-options.js';
import type { SimArguments } from './arguments.js';
import { reproduceLine } from './arguments.js';
import { Coverage, hours } from './coverage.js';
import { replaySeed } from './replay.js';
import type { Failure } from './seed.js';
import { runSeed } from './seed.js';
import { faultsOf, shrink } from './shrink.js';

const SHRINK_MS = 60_000;
const PROGRESS_MS = 2000;

/** A run of the command: runs seeds one after the other, reports failures, and prints the totals. */
export class Session {
  readonly #args: SimArguments;
  readonly #print: (line: string) => void;
  readonly #coverage = new Coverage();
  readonly #started = Date.now();
  #spoke = Date.now();
  #failures = 0;
  readonly #command: string;
  /** The explanations and the paths of pictures, which are printed after the totals. */
  readonly #lastLines: string[] = [];

  /** @param command how the user starts the simulator */
  constructor(args: SimArguments, print: (line: string) => void, command: string) {
    this.#command = command;
    this.#args = args;
    this.#print = print;
  }

  /** @returns the number of failed seeds */
  run(): number {
    // New seeds derive from the time: days do not share them, and they are short enough to type.
    const first = this.#args.from ?? (Date.now() % 1_000_000_000) * 1000;
    const { seeds } = this.#args;
    let seed = first;
    for (; seed < first + seeds; seed++) {
      if (!this.#one(seed) && !this.#args.keepGoing) {
        seed++;
        break;
      }
    }
    this.#print(this.#coverage.table());
    const seconds = (Date.now() - this.#started) / 1000;
    const { user, system } = process.cpuUsage();
    const cpuSeconds = (user + system) / 1e6;
    const factor = this.#coverage.virtualMs / 1000 / cpuSeconds;
    this.#print(
      `${seconds.toFixed(1)} s, ${cpuSeconds.toFixed(1)} s of CPU: ${factor.toFixed(1)} simulated seconds in one; ${this.#failures} seeds failed`,
    );
    for (const text of this.#lastLines) this.#print(`\n${text}`);
    this.#log(first, seed - first, seconds);
    return this.#failures;
  }

  #one(seed: number): boolean {
    const options = drawOptions(seed, this.#args.overrides);
    const single = this.#args.seeds === 1;
    if (single) this.#print(JSON.stringify(options));
    const { faults: ids, steps, trace, debug, report: file } = this.#args;
    const faults = steps ?? faultsOf(options).filter((fault) => ids?.includes(fault.id) ?? true);
    const replayed = trace || file !== null ? replaySeed({ options, faults }, debug) : null;
    if (trace) for (const line of replayed?.trace() ?? []) this.#print(line);
    const { result, failure } = replayed ?? runSeed({ options, faults });
    if (result !== null) {
      this.#coverage.add(result);
      if (single) this.#print(`trace hash ${result.traceHash.toString(16).padStart(8, '0')}, ${result.events} events`);
    }
    if (failure === null) {
      if (replayed !== null && file !== null) {
        const replay = reproduceLine(seed, this.#args, this.#command);
        this.#lastLines.push(`picture: ${writePicture({ ...replayed.report, replay }, file)}`);
      }
      this.#progress(seed);
      return true;
    }
    this.#failures++;
    const report = this.#report(seed, options, faults, failure);
    this.#lastLines.push(explain(report, writePicture(report, file ?? undefined)));
    return false;
  }

  /** Prints a failure at once, shrinks it, and records the smallest run. */
  #report(seed: number, options: SimOptions, faults: readonly FaultEvent[], failure: Failure): Report {
    const { mutants, overrides, noShrink, steps } = this.#args;
    this.#print(`seed ${seed} (${options.profile}) FAILED: ${failure.rule}\n${failure.message}`);
    let line = { overrides, faults: this.#args.faults, mutants };
    let smallest = { options, faults };
    if (!noShrink && steps === null) {
      this.#print(
        `reproduce: ${reproduceLine(seed, line, this.#command)}\nLooking for a smaller run that fails in the same way.`,
      );
      const until = Date.now() + SHRINK_MS;
      const small = shrink(options, faults, failure, () => Date.now() < until);
      smallest = { options: { ...options, ...small.overrides }, faults: small.faults };
      line = { overrides: { ...overrides, ...small.overrides }, faults: small.faults.map((f) => f.id), mutants };
      this.#print(`${small.faults.length} of ${faults.length} faults are left after ${small.runs} runs:`);
      for (const f of small.faults) {
        this.#print(`  ${f.id}: at ${f.at} ms ${f.kind} who=${f.who.join(',')} for ${f.forMs} ms n=${f.n}`);
      }
    }
    return { ...replaySeed(smallest).report, replay: reproduceLine(seed, { ...line, steps }, this.#command) };
  }

  #progress(seed: number): void {
    const now = Date.now();
    if (this.#args.trace || now - this.#spoke < PROGRESS_MS) return;
    this.#spoke = now;
    const { seeds, virtualMs, events, faults } = this.#coverage;
    const perSecond = Math.round((events * 1000) / Math.max(1, now - this.#started));
    this.#print(
      `seed ${seed}: ${seeds} passed, ${hours(virtualMs)} simulated, ${perSecond} events/s, ${faults} faults`,
    );
  }

  #log(first: number, seeds: number, seconds: number): void {
    const { virtualMs, events, faults } = this.#coverage;
    const line = {
      when: new Date().toISOString(),
      node: process.version,
      first,
      seeds,
      virtualHours: virtualMs / 3_600_000,
      events,
      faults,
      seconds,
      failures: this.#failures,
      mutants: this.#args.mutants,
    };
    appendFileSync(this.#args.ledger, `${JSON.stringify(line)}\n`);
  }
}
