import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { LOOPBACK_ONLY } from '../../support/network/loopback-only.js';
import type { Tally } from './fuzz.js';
import { jazzerArgs } from './guided.js';
import type { FuzzTarget } from './target.js';

export interface Job {
  readonly name: string;
  readonly seconds: number;
  readonly seed: number;
  /** A file with the only input to run. */
  readonly replay: string | undefined;
  readonly guided: boolean;
  /** Holds the running input behind its length (32 bits, little-endian). */
  readonly lastInputFile: string;
}

export interface Report extends Tally {
  readonly cpuSeconds: number;
}

/** Folder for findings, and for Jazzer.js with its corpora. Git ignores it. */
export const FOLDER = 'fuzz-findings';

const STDERR_CHARS_KEPT = 4000;

/** Runs a target in a child process. If that dies, the finding is its last input. */
export async function runJob(job: Job, target: FuzzTarget): Promise<Report> {
  const program = fileURLToPath(new URL('./child.js', import.meta.url));
  const nodeArgs = job.guided ? jazzerArgs(FOLDER, program, target, job.seed) : [program];
  const node = [process.execPath, '--max-old-space-size=1024', ...nodeArgs];
  const [command, ...args] = target.loopbackOnly ? [...LOOPBACK_ONLY, ...node] : node;
  const child = spawn(command!, args, {
    env: { ...process.env, KEEL_FUZZ_JOB: JSON.stringify(job) },
    stdio: ['ignore', 'inherit', 'pipe', 'ipc'],
    serialization: 'advanced',
  });
  let report: Report | undefined;
  let stderr = '';
  child.on('message', (message) => {
    report = message as Report;
  });
  child.stderr!.on('data', (chunk) => {
    stderr = (stderr + chunk).slice(-STDERR_CHARS_KEPT);
  });
  const [status, signal] = await once(child, 'close');
  const last = existsSync(job.lastInputFile) ? readFileSync(job.lastInputFile) : Buffer.alloc(0);
  rmSync(job.lastInputFile, { force: true });
  if (report !== undefined) return report;
  const input = last.length < 4 ? last : last.subarray(4, 4 + last.readUInt32LE());
  const problem = `the process ended with ${signal ?? `status ${status}`}\n${stderr}`;
  return { inputs: 0, accepted: 0, cpuSeconds: 0, findings: [{ problem, input }] };
}
