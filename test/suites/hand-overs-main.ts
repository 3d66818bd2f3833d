/** Runs simulated clusters with the hand-over on and off, and fails if it makes anything worse. */
import { randomInt } from 'node:crypto';
import { Rng } from '../../src/base/util/rng.js';
import { count } from '../../src/sim/selftest/runner/arguments.js';
import { judgeHandOver } from '../../src/sim/selftest/scenarios/hand-over/judge.js';
import { drawLayout } from '../../src/sim/selftest/scenarios/hand-over/layouts.js';
import { maybeReportKnown } from './known-failures.js';
import { positive, suiteArgs } from './suite-args.js';

const USAGE = `usage: npm run suite -- hand-overs [--seeds N] [--from S]

  --seeds N   number of layouts; default 100
  --from S    the first seed; default: a new one
`;

const args = suiteArgs(USAGE, { seeds: { type: 'string', default: '100' }, from: { type: 'string' } });
const seeds = positive('seeds', args.seeds);
const from = args.from === undefined ? randomInt(1e9) : count('--from', args.from);
const totals = { moved: 0, harmed: 0 };
for (let seed = from; seed < from + seeds; seed++) {
  const layout = drawLayout(new Rng(seed));
  const { handOvers, harms } = judgeHandOver(seed, layout);
  if (handOvers > 0) totals.moved++;
  if (harms.every((harm) => maybeReportKnown(`hand-overs --from ${seed} --seeds 1`, harm))) continue;
  totals.harmed++;
  process.stdout.write(`seed ${seed}: ${harms.join('; ')}\n  ${JSON.stringify(layout)}\n`);
}
process.stdout.write(`${seeds} seeds from ${from}: ${totals.moved} with a hand-over, ${totals.harmed} with harm\n`);
process.exitCode = totals.harmed > 0 ? 1 : 0;
