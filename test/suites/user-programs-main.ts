/** Measures keel/sim: how often it finds twelve classic bugs, and the CPU time and memory that their corrected twins take. */
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { checkUnderFaults, SimulationError } from '../../src/sim/index.js';
import { SERVICE_PROGRAMS } from '../sim/support/service-programs.js';
import { PROGRAMS } from '../sim/support/user-programs.js';
import { suiteArgs } from './suite-args.js';

const USAGE = `usage: npm run suite -- user-programs [--seeds N] [--runs N] [--only TEXT]

  --seeds N     searches for each bug, with the default options; default 10
  --runs N      runs of each corrected twin, in searches of 100; default 1000
  --only TEXT   only the programs whose name has this text
`;

const text = { type: 'string' } as const;
const { seeds = '10', runs = '1000', only = '' } = suiteArgs(USAGE, { seeds: text, runs: text, only: text });
setFlagsFromString('--expose-gc');
const collectGarbage: () => void = runInNewContext('gc');

for (const [name, program] of Object.entries({ ...PROGRAMS, ...SERVICE_PROGRAMS }).filter(([name]) =>
  name.includes(only),
)) {
  const found: string[] = [];
  for (let seed = 1; seed <= Number(seeds); seed++) {
    let tried = 0;
    await checkUnderFaults((sim) => ++tried && program(sim, false), { seed, allowUntested: true }).catch((err) => {
      if (!(err instanceof SimulationError) || err.picture === null) throw err;
      found.push(`${err.schedule.faults.length}/${tried}`);
      if (err.schedule.faults.length > 3) process.exitCode = 1;
    });
  }
  console.log(
    `${name}: found for ${found.length} of ${seeds} seeds (faults/runs with the shrinking: ${found.join(' ')})`,
  );
  if (found.length < 0.9 * Number(seeds)) process.exitCode = 1;

  for (let seed = 1; seed <= Number(runs) / 100; seed++) {
    const before = process.cpuUsage();
    const { faults } = await checkUnderFaults((sim) => program(sim, true), { seed, allowUntested: true });
    const { user, system } = process.cpuUsage(before);
    collectGarbage();
    const heapMiB = (process.memoryUsage().heapUsed / 2 ** 20).toFixed(1);
    console.log(
      `  its twin passed 100 runs with ${faults} faults in ${((user + system) / 1e6).toFixed(1)} s of CPU time; heap ${heapMiB} MiB`,
    );
  }
}
