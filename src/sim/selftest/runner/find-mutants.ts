/** `npm run sim -- mutants`: puts each known bug back, and runs seeds until one finds it. */
import { once } from 'node:events';
import { availableParallelism } from 'node:os';
import { parseArgs } from 'node:util';
import { Worker } from 'node:worker_threads';
import { ignoreUserSignals } from '../../../base/util/runtime/user-signals.js';
import { MUTANTS, mutantNamed } from '../mutants/index.js';
import type { Mutant } from '../mutants/mutant.js';
import { drawOptions } from '../run/draw-options.js';
import { count, reproduceLine } from './arguments.js';
import type { Failure } from './seed.js';
import { runSeed } from './seed.js';

ignoreUserSignals();

const USAGE = `npm run sim -- mutants [options]
  --only A,B      these of them
  --seeds N       tried for each, default 1000
  --seconds N     spent on each at most, default 180
  --from SEED     the first, default 1
  --jobs N        searched at a time, default one for each core
  --plain         take the seeds as \`npm run sim\` draws them, without each bug's settings`;

function parse() {
  const text = { type: 'string' } as const;
  const flag = { type: 'boolean' } as const;
  const { values } = parseArgs({
    options: {
      only: text,
      seeds: text,
      seconds: text,
      from: text,
      jobs: text,
      plain: flag,
      help: { ...flag, short: 'h' },
    },
  });
  if (values.help === true) {
    process.stdout.write(`${USAGE}\n`);
    process.exit(0);
  }
  return {
    mutants: values.only?.split(',').map(mutantNamed) ?? MUTANTS,
    seedsMax: count('--seeds', values.seeds ?? '1000'),
    msMax: count('--seconds', values.seconds ?? '180') * 1000,
    first: count('--from', values.from ?? '1'),
    jobs: Math.max(1, count('--jobs', values.jobs ?? String(availableParallelism()))),
    isPlain: values.plain === true,
  };
}

let args: ReturnType<typeof parse>;
try {
  args = parse();
} catch (err) {
  process.stderr.write(`mutants: ${(err as Error).message}\n${USAGE}\n`);
  process.exit(2);
}
const say = (line: string): void => void process.stdout.write(`${line}\n`);
const secondsSince = (start: number): string => ((Date.now() - start) / 1000).toFixed(1);

/**
 * Searches in a thread of its own, which can be ended in a seed that hangs, and takes its copy of the code with it.
 * @returns whether the bug was found
 */
async function search({ name, breaks, settings, needs }: Mutant): Promise<boolean> {
  const overrides = args.isPlain ? {} : (settings ?? {});
  const worker = new Worker(new URL('./mutant-worker.js', import.meta.url), { workerData: name });
  const signal = AbortSignal.timeout(args.msMax);
  const start = Date.now();
  let tried = 0;
  const row = (by: string, line: string): void =>
    say(`| \`${name}\` | ${breaks} | ${tried} | ${secondsSince(start)} | ${by} | ${line} |`);
  try {
    for (let seed = args.first; tried < args.seedsMax && Date.now() - start < args.msMax; seed++) {
      const options = drawOptions(seed, overrides);
      if (!args.isPlain && needs?.(options) === false) continue;
      worker.postMessage(options);
      const [failure] = (await once(worker, 'message', { signal })) as [Failure | null];
      tried++;
      if (failure === null) continue;
      const line = (mutants: string[]): string => `\`${reproduceLine(seed, { overrides, faults: null, mutants })}\``;
      if (runSeed({ options }).failure === null) {
        row(failure.rule, line([name]));
        return true;
      }
      unsound.add(line([]));
    }
    row('NOT FOUND', '');
  } catch (err) {
    row('NOT FOUND', signal.aborted ? 'the time is over' : (err as Error).message);
  } finally {
    await worker.terminate();
  }
  return false;
}

const began = Date.now();
const waiting = [...args.mutants];
const survivors: string[] = [];
/** Commands for the seeds that fail without any mutant. */
const unsound = new Set<string>();

async function work(): Promise<void> {
  for (let mutant = waiting.shift(); mutant !== undefined; mutant = waiting.shift()) {
    if (!(await search(mutant))) survivors.push(mutant.name);
  }
}

say('| mutant | breaks | seeds | seconds | found by | reproduce |');
say('|---|---|---|---|---|---|');
await Promise.all(Array.from({ length: Math.min(args.jobs, waiting.length) }, work));
for (const line of unsound) say(`not counted, as it fails without a mutant: ${line}`);
say(`${args.mutants.length - survivors.length} of ${args.mutants.length} found in ${secondsSince(began)} s`);
if (survivors.length > 0) say(`not found: ${survivors.join(',')}`);
process.exitCode = survivors.length === 0 ? 0 : 1;
