/** `npm run suite -- slips`: deletes, moves, replaces and overwrites the directories of running members, see test/suites/README.md. */
import { describeSlip, drawSlip } from '../support/slips/draw.js';
import { playSlip } from '../support/slips/play.js';
import { positive, suiteArgs } from './suite-args.js';

const USAGE = `usage: npm run suite -- slips [--runs N] [--seed S] [--jobs N] [--by-path]

  --runs N     default 200
  --seed S     of the first run; each further run takes the next seed. Default: from the clock
  --jobs N     runs side by side, default 3
  --by-path    makes LevelDB work by path, as it does outside of Linux, and counts the runs in which that does harm
`;

function settings() {
  const values = suiteArgs(USAGE, {
    runs: { type: 'string', default: '200' },
    seed: { type: 'string', default: String(1 + (Date.now() % 1_000_000)) },
    jobs: { type: 'string', default: '3' },
    'by-path': { type: 'boolean', default: process.platform !== 'linux' },
  });
  return {
    runs: positive('runs', values.runs),
    first: positive('seed', values.seed),
    jobs: positive('jobs', values.jobs),
    byPath: values['by-path'],
  };
}

async function main({ runs, first, jobs, byPath }: ReturnType<typeof settings>): Promise<number> {
  const seeds = Array.from({ length: runs }, (_, i) => first + i);
  const counts = { clean: 0, window: 0, FAILED: 0 };
  const work = async (): Promise<void> => {
    for (let seed = seeds.shift(); seed !== undefined; seed = seeds.shift()) {
      const slip = drawSlip(seed);
      const result = await playSlip(slip, { byPath }).catch((err: Error) => err);
      const outcome = result instanceof Error ? 'FAILED' : result;
      counts[outcome]++;
      console.log(`${outcome.padEnd(6)} seed ${seed}: ${describeSlip(slip)}`);
      const repeat = `npm run suite -- slips --runs 1 --seed ${seed}${byPath ? ' --by-path' : ''}`;
      if (result instanceof Error) console.log(`${result.message}\nreproduce: ${repeat}`);
    }
  };
  await Promise.all(Array.from({ length: jobs }, work));
  console.log(`${runs} slips: ${counts.clean} clean, ${counts.window} in LevelDB's window, ${counts.FAILED} failed`);
  return counts.FAILED === 0 ? 0 : 1;
}

let chosen: ReturnType<typeof settings>;
try {
  chosen = settings();
} catch (err) {
  process.stderr.write(`suite slips: ${(err as Error).message}\n${USAGE}`);
  process.exit(2);
}
process.exit(await main(chosen));
