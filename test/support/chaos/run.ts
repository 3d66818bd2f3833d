import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Rng } from '../../../src/base/util/rng.js';
import { Cluster } from '../servers/cluster.js';
import { defaultSeed } from '../vitest/slow.js';
import type { EpochEnd } from './epoch.js';
import { BEGINNING, Epoch } from './epoch.js';
import { Nemesis } from './nemesis.js';
import type { Report } from './report.js';
import { emptyReport } from './report.js';
import type { Scenario, Scene } from './scenario.js';

const ALL = Number.POSITIVE_INFINITY;

export interface RunOptions {
  /** Default: KEEL_E2E_SEED, or else that of the tests. */
  readonly seed?: number;
  /** A line after each check. */
  readonly progress?: (line: string) => void;
}

/**
 * Injects a scenario's faults into real clusters while clients write and read, and checks every stretch of that: what
 * was acknowledged is there, the members are equal, no revision fell, the history is linearizable, watchers that
 * resumed have seen everything once. Stops at the first stretch that is not in order.
 *
 * The seed decides what is done and when, but a real machine decides what comes of it: a failure need not come back.
 */
export async function runScenario(scenario: Scenario, options: RunOptions = {}): Promise<Report> {
  const { seed = Number(process.env.KEEL_E2E_SEED ?? defaultSeed()), progress = () => {} } = options;
  const run = new Run(scenario, seed, progress);
  for (let round = 0; run.goesOn(ALL); round++) await run.playRound(round);
  return run.report;
}

class Run {
  readonly report: Report;
  readonly #scenario: Scenario;
  readonly #rng: Rng;
  readonly #progress: (line: string) => void;
  #deadline: number | undefined;

  constructor(scenario: Scenario, seed: number, progress: (line: string) => void) {
    this.report = emptyReport(seed);
    this.#scenario = scenario;
    this.#rng = new Rng(seed);
    this.#progress = progress;
  }

  /** @returns whether another cycle is due in a stretch that ends with `lastCycle` */
  goesOn(lastCycle: number): boolean {
    const { faults, seconds, cycles = seconds === undefined ? faults.length : ALL } = this.#scenario;
    const isLate = this.report.cycles > 0 && performance.now() > (this.#deadline ?? ALL);
    if (this.report.violations.length > 0 || isLate) return false;
    return this.report.cycles < Math.min(cycles, lastCycle);
  }

  async playRound(round: number): Promise<void> {
    const { report } = this;
    const { cluster: given, cyclesPerRound = ALL, cyclesPerEpoch = ALL } = this.#scenario;
    const cluster = await Cluster.start(typeof given === 'function' ? given(this.#rng) : given);
    const nemesis = new Nemesis(cluster, this.#rng, report);
    nemesis.note(`seed ${report.seed}, round ${round}: ${JSON.stringify(cluster.options)}`);
    const lastCycle = report.cycles + cyclesPerRound;
    try {
      let end = BEGINNING;
      for (let epoch = 0; this.goesOn(lastCycle); epoch++) {
        const scene = { cluster, nemesis, rng: this.#rng, round, epoch, checkedRevision: end.state.revision };
        end = await this.#playEpoch(scene, end, Math.min(lastCycle, report.cycles + cyclesPerEpoch));
      }
    } catch (err) {
      report.violations.push(`broke off: ${(err as Error).message}`);
    }
    const keep = report.violations.length > 0 || process.env.KEEL_E2E_KEEP === '1';
    if (keep) {
      writeFileSync(join(cluster.dir, 'journal.txt'), nemesis.journal.join('\n'));
      report.kept.push(cluster.dir);
    }
    await cluster.dispose({ keep });
  }

  async #playEpoch(scene: Scene, began: EpochEnd, lastCycle: number): Promise<EpochEnd> {
    const { report } = this;
    const { beforeEpoch = [], traffic, faults, checks, seconds = ALL, acknowledgedPerCycle = 200 } = this.#scenario;
    for (const step of beforeEpoch) await step(scene);
    this.#deadline ??= performance.now() + 1000 * seconds;
    const epoch = new Epoch(scene.cluster, began, traffic, this.#rng.u32());
    try {
      for (let cycle = 1; this.goesOn(lastCycle); cycle++) {
        await faults[report.cycles % faults.length]!(scene);
        await epoch.untilAcknowledged(cycle * acknowledgedPerCycle);
        report.cycles++;
        if (scene.nemesis.hasLossyDisks) report.lossyCycles++;
      }
      const checked = await epoch.finish();
      report.epochs.push(checked);
      report.violations.push(...checked.violations.map(({ rule, message }) => `${rule}: ${message}`));
      scene.nemesis.mustRun();
      for (const check of checks) await check(scene);
      this.#progress(
        `${report.cycles} cycles, ${report.kills} kills; in the last ${Math.round(checked.seconds)} s ` +
          `${checked.acknowledged} acknowledged, ${checked.unknown} unknown; ${report.violations.length} violations`,
      );
      return checked.end;
    } catch (err) {
      await epoch.abandon();
      throw err;
    }
  }
}
