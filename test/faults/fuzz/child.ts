/** The process in which one target runs. KEEL_FUZZ_JOB is a Job as JSON; the parent gets a Report. */
import { openSync, readFileSync, writeSync } from 'node:fs';
import { Worker } from 'node:worker_threads';
import type { Tally } from './fuzz.js';
import { count, fuzz as fuzzBlindly } from './fuzz.js';
import type { Job, Report } from './job.js';
import type { FuzzTarget } from './target.js';
import { targetNamed } from './targets.js';

/** Code that reports its coverage is so many times slower. */
const INSTRUMENTED_COST = 20;
/** A target gets this many inputs even if its time is over. */
const INPUTS_MIN = 100;

const job = JSON.parse(process.env.KEEL_FUZZ_JOB!) as Job;
const target = targetNamed(job.name);
process.on('disconnect', () => process.exit(1));
process.channel?.unref();

const started = new Int32Array(new SharedArrayBuffer(4));
new Worker(new URL('./watchdog.js', import.meta.url), { workerData: started }).unref();

const fd = openSync(job.lastInputFile, 'w');
const length = Buffer.alloc(4);
/** Leaves each input in a file first, where the parent finds it if this process dies. */
const recorded: FuzzTarget = {
  ...target,
  costFactor: (target.costFactor ?? 1) * (job.guided ? INSTRUMENTED_COST : 1),
  run(input) {
    length.writeUInt32LE(input.length);
    writeSync(fd, length, 0, 4, 0);
    writeSync(fd, input, 0, input.length, 4);
    Atomics.add(started, 0, 1);
    return target.run(input);
  },
};

async function finish(tally: Tally): Promise<never> {
  try {
    await target.close?.();
  } catch (err) {
    tally.findings.push({ problem: `after all inputs: ${(err as Error).stack}`, input: Buffer.alloc(0) });
  }
  const { user, system } = process.cpuUsage(cpuAtStart);
  const report: Report = { ...tally, cpuSeconds: (user + system) / 1e6 };
  await new Promise((sent) => process.send!(report, sent));
  process.exit(0);
}

await target.open?.();
const cpuAtStart = process.cpuUsage();
const end = performance.now() + job.seconds * 1000;
const goesOn = ({ inputs }: Tally): boolean => inputs < INPUTS_MIN || performance.now() < end;
const tally: Tally = { inputs: 0, accepted: 0, findings: [] };

/** Entry point for Jazzer.js, which loads this module with `--guided`. */
export async function fuzz(input: Buffer): Promise<void> {
  if (!goesOn(tally)) await finish(tally);
  await count(tally, recorded, Buffer.from(input));
}

if (job.replay !== undefined) {
  await count(tally, recorded, readFileSync(job.replay));
  await finish(tally);
} else if (!job.guided) await finish(await fuzzBlindly(recorded, job.seed, goesOn));
