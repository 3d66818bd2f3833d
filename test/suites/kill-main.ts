/** `npm run suite -- kill`: cycles of kill -9 with real processes, see test/suites/README.md. */

import { summaryOf } from '../support/chaos/report.js';
import { runScenario } from '../support/chaos/run.js';
import { drawnKills } from '../support/chaos/scenarios/drawn-kills.js';
import { missing } from '../support/programs/binaries.js';
import { positive, suiteArgs } from './suite-args.js';

const USAGE = `usage: npm run suite -- kill [--cycles N] [--lossy half|all|none] [--seed S] [--clients N] [--dir DIR]

  --cycles N      default 100
  --lossy WHICH   in which cycles a member's unsynced log bytes die with it; half (default): in every other stretch
  --seed S        default: from the clock
  --clients N     default 6
  --per-epoch N   cycles between two checks, default 10
  --dir DIR       where the clusters keep their data, default: the system's temporary directory
`;

async function main(): Promise<number> {
  let options: ReturnType<typeof parse>;
  try {
    options = parse();
  } catch (err) {
    process.stderr.write(`suite kill: ${(err as Error).message}\n${USAGE}`);
    return 2;
  }
  const reason = missing('keel');
  if (reason) {
    process.stderr.write(`suite kill: ${reason}\n`);
    return 1;
  }
  const began = performance.now();
  const { cycles, lossy, seed, clients, perEpoch, baseDir } = options;
  const scenario = { ...drawnKills({ cluster: { baseDir }, lossy, clients }), cycles, cyclesPerEpoch: perEpoch };
  const report = await runScenario(scenario, {
    seed,
    progress: (line) => {
      const seconds = (performance.now() - began) / 1000;
      process.stdout.write(`${seconds.toFixed(0).padStart(5)} s  ${line}\n`);
    },
  });
  process.stdout.write(`${summaryOf(report)}\n`);
  if (report.violations.length === 0) return 0;
  process.stdout.write(
    `reproduce: npm run suite -- kill --cycles ${cycles} --lossy ${lossy} --seed ${seed} --clients ${clients} --per-epoch ${perEpoch}\n`,
  );
  return 1;
}

function parse() {
  const values = suiteArgs(USAGE, {
    cycles: { type: 'string', default: '100' },
    lossy: { type: 'string', default: 'half' },
    seed: { type: 'string', default: String(Date.now() % 1_000_000) },
    clients: { type: 'string', default: '6' },
    'per-epoch': { type: 'string', default: '10' },
    dir: { type: 'string' },
  });
  const { lossy, dir } = values;
  if (lossy !== 'half' && lossy !== 'all' && lossy !== 'none') throw new Error(`--lossy ${lossy}`);
  return {
    cycles: positive('cycles', values.cycles),
    lossy,
    seed: count('seed', values.seed),
    clients: count('clients', values.clients),
    perEpoch: positive('per-epoch', values['per-epoch']),
    baseDir: dir,
  } as const;
}

function count(name: string, text: string): number {
  const value = Number(text);
  if (!Number.isSafeInteger(value) || value < 0 || text.trim() === '') throw new Error(`--${name} ${text}`);
  return value;
}

process.exitCode = await main();
