/** The process in which one target runs. Its argument is a Job as JSON; it sends its parent a Report. */
import { openSync, readFileSync, writeSync } from 'node:fs';
import { Worker } from 'node:worker_threads';
import type { Tally } from './fuzz.js';
import { fuzz, judge } from './fuzz.js';
import type { Job, Report } from './job.js';
import type { FuzzTarget } from './target.js';
import { targetNamed } from './targets.js';

const job = JSON.parse(process.argv[2]!) as Job;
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
  run(input) {
    length.writeUInt32LE(input.length);
    writeSync(fd, length, 0, 4, 0);
    writeSync(fd, input, 0, input.length, 4);
    Atomics.add(started, 0, 1);
    return target.run(input);
  },
};

async function replay(file: string): Promise<Tally> {
  const input = readFileSync(file);
  const outcome = await judge(recorded, input);
  const findings = typeof outcome === 'string' ? [{ problem: outcome, input }] : [];
  return { inputs: 1, accepted: outcome === true ? 1 : 0, findings };
}

await target.open?.();
const end = performance.now() + job.seconds * 1000;
const tally = await (job.replay ? replay(job.replay) : fuzz(recorded, job.seed, () => performance.now() < end));
try {
  await target.close?.();
} catch (err) {
  tally.findings.push({ problem: `after all inputs: ${(err as Error).stack}`, input: Buffer.alloc(0) });
}
const { user, system } = process.cpuUsage();
const report: Report = { ...tally, cpuSeconds: (user + system) / 1e6 };
process.send!(report, () => process.exit(0));
