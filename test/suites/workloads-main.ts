/** `npm run suite -- workloads`: drawn workloads run on Keel and on etcd. Keel must serve what etcd serves, at a similar cost. */
import { existsSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import type { Program } from '../support/programs/binaries.js';
import { findProgram, KEEL_PROGRAM, missingProgram } from '../support/programs/binaries.js';
import type { Comparison } from '../support/workloads/compare.js';
import { compare, isOutcome } from '../support/workloads/compare.js';
import { workloadOf } from '../support/workloads/draw.js';
import type { Finding } from '../support/workloads/judge.js';
import type { Server, StepResult } from '../support/workloads/stage.js';
import type { Workload } from '../support/workloads/workload.js';
import { describeAction } from '../support/workloads/workload.js';
import { inputOfWorkload, maybeReportKnown } from './known-failures.js';
import { positive, suiteArgs } from './suite-args.js';

const USAGE = `usage: npm run suite -- workloads [--runs N] [--seed N] [--beside SERVER] [--keel SERVER] [--no-costs] [--verbose]
                                [--print] [--file PATH]

  --runs N         workloads to draw, default 100; each takes about ten seconds
  --seed N         seed of the first workload; the next has N + 1. Default: a new one
  --beside SERVER  the other server: etcd-3.7 (the default), keel-previous, or the directory of a built Keel
  --keel SERVER    the Keel under test, named in the same way. Default: this one
  --no-costs       reports outcomes only
  --verbose        prints the CPU time and memory of every step
  --print          prints the workloads as JSON, and runs nothing
  --file PATH      runs the workload in this file, such as a printed one that you have cut down

The exit code is 1 if there is an outcome that is not a known failure. Costs are only reported. \`npm run tools -- NAME\` installs a server.
`;

const SERVERS: readonly string[] = ['etcd-3.7', 'keel-previous'];

function serverOf(name: string): Server {
  if (SERVERS.includes(name)) {
    const program = findProgram(name as Program);
    if (program === undefined) throw new Error(missingProgram(name as Program));
    return name === 'etcd-3.7' ? { name } : { name, program };
  }
  const program = resolve(join(name, 'dist', 'cli', 'keel.js'));
  if (!existsSync(program)) throw new Error(`${name} is neither one of ${SERVERS.join(', ')} nor a built Keel`);
  return { name, program };
}

function settings() {
  const values = suiteArgs(USAGE, {
    runs: { type: 'string', default: '100' },
    seed: { type: 'string', default: String(1 + (Date.now() % 1_000_000_000)) },
    beside: { type: 'string', default: 'etcd-3.7' },
    keel: { type: 'string' },
    'no-costs': { type: 'boolean', default: false },
    verbose: { type: 'boolean', default: false },
    print: { type: 'boolean', default: false },
    file: { type: 'string' },
  });
  if (process.platform !== 'linux') throw new Error('it reads /proc, so it needs Linux');
  const keel = values.keel === undefined ? { name: 'Keel', program: KEEL_PROGRAM } : serverOf(values.keel);
  if (keel.program === undefined) throw new Error(`--keel ${keel.name}: a Keel is needed`);
  const seed = positive('seed', values.seed);
  const drawn = Array.from({ length: positive('runs', values.runs) }, (_, i) => ({
    replay: `--seed ${seed + i} --runs 1`,
    draw: () => workloadOf(seed + i),
  }));
  const { file } = values;
  const given = file && { replay: `--file ${file}`, draw: () => JSON.parse(readFileSync(file, 'utf8')) as Workload };
  return {
    workloads: given ? [given] : drawn,
    options: { keel, other: serverOf(values.beside), withCosts: !values['no-costs'] },
    servers: `--beside ${values.beside}${values.keel === undefined ? '' : ` --keel ${values.keel}`}`,
    isVerbose: values.verbose,
    onlyPrints: values.print,
  };
}

const say = (line: string): void => void process.stdout.write(`${line}\n`);

function describeWorkload({ members, budgetMiB, store }: Workload): string {
  const budget = budgetMiB === 0 ? 'no budget' : `${budgetMiB} MiB`;
  return `${store.keys} keys of ${store.valueBytes} bytes, ${members === 1 ? '1 member' : `${members} members`}, ${budget}`;
}

function cpuSeconds(results: readonly StepResult[]): string {
  return (results.reduce((sum, { cpuMs }) => sum + cpuMs, 0) / 1000).toFixed(1);
}

function sayStep({ steps, store }: Workload, step: number): void {
  const actions = steps[step - 1]?.map(describeAction) ?? [`writing the store ${JSON.stringify(store)}`];
  for (const action of actions) say(`      ${action}`);
}

function sayMeasures(workload: Workload, { keel, other, steps }: Comparison): void {
  for (let step = 0; step < steps; step++) {
    const ours = keel[step] as StepResult;
    const theirs = other[step] as StepResult;
    const events = ours.watched.reduce((sum, watcher) => sum + watcher.events, 0);
    const memory = `${ours.peakMiB} against ${theirs.peakMiB} MiB`;
    say(`  step ${step}: ${ours.cpuMs} against ${theirs.cpuMs} ms, ${memory}, ${events} events`);
    sayStep(workload, step);
    for (const [first] of ours.endings) if (first) say(`      -> ${first.text.slice(0, 200)}`);
  }
}

function labelOf(finding: Finding): string {
  if (isOutcome(finding)) return 'OUTCOME';
  return finding.kind === 'cost' ? 'COST' : 'beyond the budget on both';
}

async function main({ workloads, options, servers, isVerbose, onlyPrints }: ReturnType<typeof settings>) {
  if (onlyPrints) {
    for (const { draw } of workloads) say(JSON.stringify(draw()));
    return 0;
  }
  const all: Finding[] = [];
  for (const { replay, draw } of workloads) {
    const workload = draw();
    const began = performance.now();
    const comparison = await compare(workload, options);
    const { findings, unconfirmed, steps, otherFailure } = comparison;
    const seconds = ((performance.now() - began) / 1000).toFixed(0);
    const cpu = `${cpuSeconds(comparison.keel)} against ${cpuSeconds(comparison.other)} s of CPU time`;
    const played = `${steps} of ${workload.steps.length + 1} steps in ${seconds} s`;
    say(`${replay}: ${describeWorkload(workload)}; ${played}, ${cpu}`);
    if (isVerbose) sayMeasures(workload, comparison);
    if (otherFailure !== null) say(`  ${options.other.name} did not get further: ${otherFailure.slice(-200)}`);
    for (const { kind, step, text } of unconfirmed) {
      // New members often have a cost that is gone once Node has compiled the code.
      if (isVerbose || kind !== 'cost') say(`  seen only once, in step ${step}: ${text}`);
    }
    for (const finding of findings) {
      say(`  ${labelOf(finding)} in step ${finding.step}: ${finding.text}`);
      sayStep(workload, finding.step);
    }
    if (findings.length > 0) say(`  replay: npm run suite -- workloads ${replay} ${servers}`);
    const input = inputOfWorkload(workload, replay);
    const isKnown = ({ kind, text }: Finding): boolean => maybeReportKnown(input, `${kind}: ${text}`);
    all.push(...findings.filter((finding) => !isKnown(finding)));
  }
  const outcomes = all.filter(isOutcome).length;
  const costs = options.withCosts ? `, costs: ${all.filter(({ kind }) => kind === 'cost').length}` : '';
  say(`workloads beside ${options.other.name}: ${workloads.length}, outcomes: ${outcomes}${costs}`);
  return outcomes === 0 ? 0 : 1;
}

let chosen: ReturnType<typeof settings>;
try {
  chosen = settings();
} catch (err) {
  process.stderr.write(`suite workloads: ${(err as Error).message}\n${USAGE}`);
  process.exit(2);
}
process.exitCode = await main(chosen);
