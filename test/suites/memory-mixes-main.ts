/** `npm run suite -- memory-mixes`: members must stay within their memory budget under drawn mixes of requests and slow readers. */
import fc from 'fast-check';
import { parseByteSize } from '../../src/base/util/text/byte-size.js';
import { Gauge } from '../support/memory/gauge.js';
import type { Mix } from '../support/memory/mix.js';
import { anyMix } from '../support/memory/mix.js';
import { runMix } from '../support/memory/mix-run.js';
import { positive, suiteArgs } from './suite-args.js';

const USAGE = `usage: npm run suite -- memory-mixes [--runs N] [--seed N] [--budget SIZE] [--pause-ms N] [--shrink] [--mix JSON]

  --runs N       mixes to draw, default 200; each takes a few seconds
  --seed N       default: a new one
  --budget SIZE  --memory-budget of the members, and the most anonymous memory that each may take; default 256MiB
  --pause-ms N   longest pause of a member's main thread, in CPU time; default 200
  --shrink       stops at the first mix that fails, and looks for a smaller one
  --mix JSON     runs this mix only, as a failure prints it

A member that takes twice its budget is killed.
`;

/** Time within which a healthy client's large list is answered, whatever is frozen. */
const LIST_MS_MAX = 5000;

function settings() {
  const values = suiteArgs(USAGE, {
    runs: { type: 'string', default: '200' },
    seed: { type: 'string', default: String(1 + (Date.now() % 1_000_000)) },
    budget: { type: 'string', default: '256MiB' },
    'pause-ms': { type: 'string', default: '200' },
    shrink: { type: 'boolean', default: false },
    mix: { type: 'string' },
  });
  if (process.platform !== 'linux') throw new Error('it reads /proc, so it needs Linux');
  const budget = parseByteSize(values.budget);
  if (!budget) throw new Error(`--budget ${values.budget}: a size such as 256MiB is needed`);
  return {
    budget,
    numRuns: positive('runs', values.runs),
    seed: positive('seed', values.seed),
    pauseMsMax: positive('pause-ms', values['pause-ms']),
    shrinks: values.shrink,
    given: values.mix === undefined ? null : (JSON.parse(values.mix) as Mix),
  };
}

const say = (line: string): void => void process.stdout.write(`${line}\n`);

async function main({ budget, numRuns, seed, pauseMsMax, shrinks, given }: ReturnType<typeof settings>) {
  const gauge = new Gauge(3, (2 * budget) / 2 ** 20);
  const total = { runs: 0, failed: 0, peakMiB: 0, pauseMs: 0 };
  const holds = async (mix: Mix): Promise<boolean> => {
    const { peakMiB, pauseMs, listMs, failures, problems } = await runMix(mix, budget, gauge);
    const all = [
      ...problems,
      ...(peakMiB < budget / 2 ** 20 ? [] : [`a member took ${peakMiB} MiB`]),
      ...(pauseMs < pauseMsMax ? [] : [`a main thread paused for ${pauseMs} ms`]),
      ...(listMs < LIST_MS_MAX ? [] : [`a healthy client's list took ${listMs} ms`]),
    ];
    const errors = [...failures].map(([text, count]) => `; ${count} times "${text}"`).join('');
    say(`mix ${++total.runs}: at most ${peakMiB} MiB, longest pause ${pauseMs} ms, list ${listMs} ms${errors}`);
    total.peakMiB = Math.max(total.peakMiB, peakMiB);
    total.pauseMs = Math.max(total.pauseMs, pauseMs);
    if (all.length === 0) return true;
    total.failed++;
    say(`PROBLEM ${all.join('; ')}\n  npm run suite -- memory-mixes --budget ${budget} --mix '${JSON.stringify(mix)}'`);
    return false;
  };
  if (given !== null) await holds(given);
  else {
    say(`seed ${seed}`);
    const property = fc.asyncProperty(anyMix, async (mix) => (await holds(mix)) || !shrinks);
    const { counterexample, errorInstance } = await fc.check(property, { numRuns, seed, endOnFailure: !shrinks });
    if (counterexample !== null && total.failed === 0) throw errorInstance;
    if (counterexample !== null) say(`the smallest mix that fails: ${JSON.stringify(counterexample[0])}`);
  }
  say(`${total.failed} of ${total.runs} mixes failed; at most ${total.peakMiB} MiB, longest pause ${total.pauseMs} ms`);
  return total.failed === 0 ? 0 : 1;
}

let chosen: ReturnType<typeof settings>;
try {
  chosen = settings();
} catch (err) {
  process.stderr.write(`suite memory-mixes: ${(err as Error).message}\n${USAGE}`);
  process.exit(2);
}
process.exit(await main(chosen));
