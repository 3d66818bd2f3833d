/** Damages one file of a data directory at a time, and checks the verdict of `snapshot save --skip-damaged`, see README.md#rescues */
import { randomInt } from 'node:crypto';
import { count } from '../../src/sim/selftest/runner/arguments.js';
import { runRescues } from './rescues/run.js';
import { positive, suiteArgs } from './suite-args.js';

const USAGE = `usage: npm run suite -- rescues [--runs N] [--seed S]

  --runs N   number of rescues; default 2000
  --seed S   the seed of the first rescue; default: a new one
`;

const args = suiteArgs(USAGE, { runs: { type: 'string', default: '2000' }, seed: { type: 'string' } });
const runs = positive('runs', args.runs);
const seed = args.seed === undefined ? randomInt(1e9) : count('--seed', args.seed);
const { failures, outcomes } = await runRescues(seed, runs);
for (const failure of failures) process.stdout.write(`${failure}\n`);
for (const [outcome, times] of outcomes) process.stdout.write(`${String(times).padStart(6)}  ${outcome}\n`);
process.stdout.write(`${runs} rescues from seed ${seed}: ${failures.length} failed\n`);
process.exitCode = failures.length > 0 ? 1 : 0;
