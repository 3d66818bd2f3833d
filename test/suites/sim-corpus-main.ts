/** Tests ordinary services in keel/sim: each broken twin must be found or warned of, and each correct twin must pass without a warning. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type * as Sim from '../../src/sim/index.js';
import { checkUnderFaults, simulate } from '../../src/sim/index.js';
import { earlyHeal, priceCache, queueInModule } from '../sim/support/corpus/long-running.js';
import type { Program, Twins } from '../sim/support/corpus/parts.js';
import { JOBS } from '../sim/support/corpus/parts.js';
import { expressSignUp, fastifyPoints } from '../sim/support/corpus/web-services.js';
import { archiver, mockAgent, msw, nestPayments, stub } from '../sim/support/corpus/workers.js';
import { REPO_ROOT } from '../support/programs/binaries.js';
import { suiteArgs } from './suite-args.js';

const USAGE = `usage: npm run suite -- sim-corpus [--seeds N] [--runs N] [--only TEXT]

  --seeds N           searches for each bug, with the default options; default 10
  --runs N            runs of each correct twin; default 1000
  --only TEXT         only the programs whose name has this text
`;

const CORPUS: Record<string, Program> = {
  'Fastify with pino': fastifyPoints,
  'Express with a configuration file and scrypt': expressSignUp,
  'NestJS with a stub for fetch': nestPayments(stub),
  'NestJS with MockAgent': nestPayments(mockAgent),
  'an archiver with import(), gzip and crypto.subtle': archiver,
  'a lock whose test heals early': earlyHeal,
  'p-queue in a module': queueInModule,
  'a read-only service that exits until its configuration arrives': priceCache,
  // With msw 3 the heap grows by a megabyte in each run, which would slow down the programs after it.
  'NestJS with msw': nestPayments(msw),
};

const POLLS = "Vitest's expect.poll and vi.waitFor";

const text = { type: 'string' } as const;
const { seeds = '10', runs = '1000', only = '' } = suiteArgs(USAGE, { seeds: text, runs: text, only: text });

const warnings: string[] = [];
console.warn = (warning: string) =>
  warning.startsWith('keel/sim: ') ? warnings.push(warning) : console.error(warning);

async function passCorrectTwin({ run }: Twins): Promise<string> {
  assert.equal((await simulate((sim) => run(sim, true))).value, JOBS, 'the run without faults has left jobs undone');
  let jobs = 0;
  warnings.length = 0;
  const { faults } = await checkUnderFaults(async (sim) => (jobs += await run(sim, true)), {
    seed: 1,
    runs: Number(runs),
  });
  assert.deepEqual(warnings, [], `the correct twin got a warning: ${warnings[0]}`);
  return `the correct twin passed ${runs} runs with ${faults} faults and ${jobs} jobs`;
}

async function findBrokenTwin({ run }: Twins): Promise<string> {
  const failureOf = (options: Sim.CheckOptions) =>
    checkUnderFaults((sim) => run(sim, false), options).then(
      () => null,
      (error: Sim.SimulationError) => error,
    );
  let found = 0;
  for (let seed = 1; seed <= Number(seeds); seed++) {
    const failure = await failureOf({ seed });
    if (failure === null) continue;
    if (!(failure.cause instanceof assert.AssertionError) || failure.picture === null) throw failure;
    assert.notEqual(failure.schedule.faults.length, 0, 'the broken twin fails without a fault');
    assert.equal(String((await failureOf({ replay: failure.schedule }))?.cause), String(failure.cause));
    found++;
  }
  const summary = `the broken twin was found and replayed for ${found} of ${seeds} seeds`;
  assert(found >= 0.9 * Number(seeds), summary);
  return summary;
}

/** Each search gets a new program, since the search before it may have jammed the module. */
async function warnOfBrokenTwin(newTwins: () => Twins): Promise<string> {
  let [warned, failed] = [0, 0];
  for (let seed = 1; seed <= Number(seeds); seed++) {
    const { run, warning } = newTwins();
    warnings.length = 0;
    const failure = await checkUnderFaults((sim) => run(sim, false), { seed, allowUntested: true }).then(
      () => null,
      (error: Error) => error,
    );
    if (failure !== null && !(failure.cause instanceof assert.AssertionError)) throw failure;
    if (failure === null) assert.match(warnings.join('\n'), warning!, `seed ${seed} passes without its warning`);
    if (failure === null) warned++;
    else failed++;
  }
  return `the broken twin got its warning for ${warned} of ${seeds} seeds, and was found for ${failed}`;
}

/** These helpers work only inside a test of Vitest. */
function passPolls(): string {
  const args = [join(REPO_ROOT, 'node_modules/vitest/vitest.mjs'), 'run', 'test/sim/user/polls.test.ts'];
  const { status, stdout, stderr } = spawnSync(process.execPath, args, { cwd: REPO_ROOT, encoding: 'utf8' });
  if (status === 0) return 'the correct tests passed';
  process.exitCode = 1;
  return `FAILED: ${stdout}${stderr}`;
}

if (POLLS.includes(only)) console.log(`${POLLS}: ${passPolls()}`);
const root = mkdtempSync(join(tmpdir(), 'keel-corpus-'));
for (const [name, program] of Object.entries(CORPUS).filter(([name]) => name.includes(only))) {
  const newTwins = () => program(mkdtempSync(join(root, 'program-')));
  const twins = newTwins();
  const checkBrokenTwin = twins.warning ? () => warnOfBrokenTwin(newTwins) : findBrokenTwin;
  for (const check of [passCorrectTwin, checkBrokenTwin]) {
    const before = process.cpuUsage();
    const outcome = await check(twins).catch(({ message }: Error) => {
      process.exitCode = 1;
      return `FAILED: ${message}`;
    });
    const { user, system } = process.cpuUsage(before);
    console.log(`${name}: ${outcome} (${((user + system) / 1e6).toFixed(1)} s of CPU time)`);
  }
  await twins.close?.();
}
rmSync(root, { recursive: true, force: true });
