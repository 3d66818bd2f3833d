/** Runs the same Go programs through the same faults on two clusters at the same time, with client failover on and off. */
import type { Layout, Round } from './layouts.js';
import type { Outcome } from './program.js';
import type { Programs } from './side.js';
import { Side } from './side.js';

/** Chance decides which member gets a call, so a harm counts only if this many runs of its layout all show it. */
const RUNS = 4;
/** By chance, a few more calls may go to the member that is cut off. The four short watches of a program are more than this. */
const CALLS_BY_CHANCE = 2;

export interface Verdict {
  readonly layout: Layout;
  /** The outcomes of the last run. */
  readonly on: Outcome;
  readonly off: Outcome;
  readonly harms: readonly string[];
}

/** Plays the rounds in turn on one pair of clusters. */
export async function judge(
  rounds: readonly Round[],
  programs: Programs,
  onJudged: (verdicts: Verdict[], round: Round) => void,
): Promise<void> {
  await using on = await Side.start(true, programs);
  await using off = await Side.start(false, programs);
  for (const round of rounds) {
    const verdicts = new Map<Layout, Verdict>();
    let { layouts } = round;
    for (let run = 0; run < RUNS && layouts.length > 0; run++) {
      await Promise.all([on, off].map((side) => side.prepare({ ...round, layouts })));
      const [withIt, withoutIt] = await Promise.all([on.play(round), off.play(round)]);
      for (const [i, layout] of layouts.entries()) {
        const harms = harmsOf(withIt[i]!, withoutIt[i]!).filter(
          (harm) => verdicts.get(layout)?.harms.includes(harm) ?? true,
        );
        verdicts.set(layout, { layout, on: withIt[i]!, off: withoutIt[i]!, harms });
      }
      layouts = layouts.filter((layout) => verdicts.get(layout)!.harms.length > 0);
    }
    onJudged([...verdicts.values()], round);
  }
}

function harmsOf(on: Outcome, off: Outcome): string[] {
  const checks = {
    'more calls fail': on.failedCalls > off.failedCalls + CALLS_BY_CHANCE,
    'a read fails with time to spare': on.failedPatientReads > off.failedPatientReads,
    'more watches are lost': on.lostWatches > off.lostWatches,
    'calls are slower': on.meanMs > 1.5 * off.meanMs + 200,
    'the lock is slower': off.lockTurns > 2 * on.lockTurns + 10,
  };
  return Object.entries(checks).flatMap(([harm, isFound]) => (isFound ? [harm] : []));
}
