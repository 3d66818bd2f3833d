import { explain } from '../../../src/sim/report/explain.js';
import { writePicture } from '../../../src/sim/report/picture.js';
import type { FaultEvent } from '../../../src/sim/selftest/faults/kinds.js';
import { importMutated } from '../../../src/sim/selftest/mutants/build-copy.js';
import { drawOptions } from '../../../src/sim/selftest/run/draw-options.js';
import { faultText } from '../../../src/sim/selftest/runner/fault-words.js';
import * as sound from '../../../src/sim/selftest/runner/replay.js';
import type { Finding } from './fault-property.js';

/** Returns a sentence such as "at 1.2 s the leader's disk hangs for 3 s". */
export function describeStep({ at, kind, who, forMs }: FaultEvent): string {
  const victims = who.map((i) => (i === -1 ? 'the leader' : `m${i + 1}`));
  return `at ${at / 1000} s ${faultText(kind, victims, forMs)}`;
}

/** Replays a failure, writes its picture, and returns the last lines of the search. */
export async function explainFinding(finding: Finding, mutants: readonly string[]): Promise<string> {
  const { seed, overrides, steps } = finding.scenario;
  const { replaySeed } =
    mutants.length === 0 ? sound : ((await importMutated(mutants, 'sim/selftest/runner/replay.js')) as typeof sound);
  const replayed = replaySeed({ options: drawOptions(seed, overrides), faults: steps });
  if (replayed.failure === null) return `${describeFinding(finding)}\nThe replay passed, so there is no picture.`;
  const report = { ...replayed.report, replay: finding.replay };
  return explain(report, writePicture(report));
}

export function describeFinding({ scenario: { overrides, steps }, failure, replay }: Finding): string {
  const { members, clients, watchers, leaseHolders, others } = overrides;
  const load = Object.entries({ 'key clients': clients, watchers, 'lease holders': leaseHolders, ...others });
  const present = load.filter(([, count]) => count !== 0).map(([name, count]) => `${name}: ${count}`);
  return [
    `${failure.rule}: ${failure.message}`,
    `in a cluster of ${members} (${present.join(', ')})${steps.length === 0 ? ', without any fault' : ':'}`,
    ...steps.map((step) => `  ${describeStep(step)}`),
    replay.startsWith('npm run sim') ? 'replay (add --trace for a timeline):' : 'replay:',
    `  ${replay}`,
  ].join('\n');
}
