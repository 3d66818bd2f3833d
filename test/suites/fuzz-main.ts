/** `npm run suite -- fuzz`: runs each parser on generated and mutated inputs, see test/README.md. */
import { createHash } from 'node:crypto';
import { accessSync, mkdirSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { installJazzer } from '../faults/fuzz/guided.js';
import { FOLDER, runJob } from '../faults/fuzz/job.js';
import type { FuzzTarget } from '../faults/fuzz/target.js';
import { TARGETS, targetNamed } from '../faults/fuzz/targets.js';
import { noNamespace } from '../support/network/loopback-only.js';
import { positive, suiteArgs } from './suite-args.js';

const USAGE = `usage: npm run suite -- fuzz [--minutes M] [--only A,B] [--jobs N] [--seed S] [--guided | --replay FILE]

  --minutes M    time for each target, default 1
  --only A,B     default: all targets
  --jobs N       targets that run at once, default 1
  --seed S       default: from the clock
  --guided       let coverage guide the mutations; installs Jazzer.js into ${FOLDER}/
  --replay FILE  run one input, such as a finding in ${FOLDER}/; its target is the name up to the first dot, or --only

targets: ${TARGETS.map((target) => target.name).join(', ')}
`;

function parse() {
  const { minutes, only, jobs, seed, guided, replay } = suiteArgs(USAGE, {
    minutes: { type: 'string', default: '1' },
    only: { type: 'string' },
    jobs: { type: 'string', default: '1' },
    seed: { type: 'string', default: String(1 + (Date.now() % 1_000_000)) },
    guided: { type: 'boolean', default: false },
    replay: { type: 'string' },
  });
  if (replay !== undefined) accessSync(replay);
  const names = only?.split(',') ?? (replay === undefined ? undefined : basename(replay).split('.', 1));
  return {
    targets: names?.map(targetNamed) ?? [...TARGETS],
    seconds: positive('minutes', minutes) * 60,
    jobs: whole('jobs', jobs),
    seed: whole('seed', seed),
    guided: guided && replay === undefined,
    replay,
  };
}

function whole(name: string, text: string): number {
  if (!/^[1-9]\d{0,8}$/.test(text)) throw new Error(`--${name} ${text}: a whole number from 1 to 999999999 is needed`);
  return Number(text);
}

type Options = ReturnType<typeof parse>;

function printRow(name: string, ...cells: (string | number)[]): void {
  console.log(name.padEnd(20) + cells.map((cell) => String(cell).padStart(10)).join(''));
}

/** @returns the number of findings */
async function runTarget(target: FuzzTarget, { seconds, seed, guided, replay }: Options) {
  const { name, loopbackOnly } = target;
  const reason = loopbackOnly ? noNamespace() : undefined;
  if (reason !== undefined) {
    console.log(`skipped: ${name}: ${reason}`);
    return 0;
  }
  const began = performance.now();
  const lastInputFile = join(FOLDER, `${name}.running-${process.pid}`);
  const report = await runJob({ name, seconds, seed, guided, replay, lastInputFile }, target);
  const { cpuSeconds, inputs, accepted, findings } = report;
  const cells = inputs > 0 ? [cpuSeconds.toFixed(0), inputs, `${Math.round((100 * accepted) / inputs)}%`] : '---';
  printRow(name, ((performance.now() - began) / 1000).toFixed(0), ...cells, findings.length);
  for (const { problem, input } of findings) {
    const file = join(FOLDER, `${name}.${createHash('sha256').update(input).digest('hex').slice(0, 12)}`);
    writeFileSync(file, input);
    console.log(`\nFINDING in ${name}, ${input.length} bytes: ${problem.slice(0, 5000)}`);
    console.log(`replay: npm run suite -- fuzz --replay ${file}\n`);
  }
  return findings.length;
}

async function main(): Promise<number> {
  let options: Options;
  try {
    options = parse();
  } catch (err) {
    process.stderr.write(`suite fuzz: ${(err as Error).message}\n${USAGE}`);
    return 2;
  }
  mkdirSync(FOLDER, { recursive: true });
  try {
    if (options.guided) installJazzer(FOLDER);
  } catch (err) {
    process.stderr.write(`suite fuzz: ${(err as Error).message}\n`);
    return 2;
  }
  console.log(`seed ${options.seed}`);
  printRow('target', 'wall s', 'CPU s', 'inputs', 'accepted', 'findings');
  const queue = options.targets.values();
  let failed = false;
  const work = async (): Promise<void> => {
    for (const target of queue) if ((await runTarget(target, options)) > 0) failed = true;
  };
  await Promise.all(Array.from({ length: Math.min(options.jobs, options.targets.length) }, work));
  return failed ? 1 : 0;
}

process.exitCode = await main();
