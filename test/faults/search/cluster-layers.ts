import { AIMED_KINDS } from '../../../src/sim/selftest/faults/aimed.js';
import { FAULT_KINDS } from '../../../src/sim/selftest/faults/registry.js';
import type { Finding, Shape } from './fault-property.js';
import { searchFaults } from './fault-property.js';
import { describeFinding, explainFinding } from './fault-report.js';
import type { Layer, RunContext } from './layer.js';

const ALL_KINDS = [...FAULT_KINDS, ...AIMED_KINDS];
/** Under these faults, a member serves clients while it lags behind. */
const LAG_KINDS = ['long-line', 'long-line', 'lossy-line', 'swamp', 'late-snapshot', 'isolate'];
/** A kind is drawn as often as it is listed. */
const SHORT_KINDS = [ALL_KINDS, AIMED_KINDS, LAG_KINDS, LAG_KINDS, LAG_KINDS, LAG_KINDS].flat();

/** A long run costs as much as eight short ones. */
export const clusters: Layer = (seed, context) => run(seed, seed % 12 === 0 ? 'long' : 'short', context);

export const scenarios: Layer = (seed, context) => run(seed, 'side', context);

async function run(seed: number, shape: Shape, context: RunContext): ReturnType<Layer> {
  const { kinds, mutants, planted, replay, failed, mayShrink } = context;
  // `npm run sim` would replay the shrunk run without the planted bug.
  const withReplay = (found: Finding): Finding => (planted === undefined ? found : { ...found, replay });
  const { passed, finding } = await searchFaults({
    seed,
    shape,
    kinds: kinds ?? (shape === 'short' ? SHORT_KINDS : ALL_KINDS),
    mutants,
    mayGoOn: () => false,
    mayShrink,
    onShrink: (found, tried) => tried === 0 && failed(describeFinding(withReplay(found))),
  });
  if (finding === null) {
    const { virtualMs, faults, operations } = passed;
    return { counts: shape === 'side' ? {} : { 'simulated seconds': virtualMs / 1000, faults, operations } };
  }
  return {
    report: await explainFinding(withReplay(finding), mutants),
    verdict: `a run breaks the rule "${finding.failure.rule}" of src/sim/README.md`,
  };
}
