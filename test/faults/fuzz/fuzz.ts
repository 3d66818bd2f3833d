import { setImmediate } from 'node:timers/promises';
import { getHeapStatistics } from 'node:v8';
import fc from 'fast-check';
import { Mutator } from './mutate.js';
import type { FuzzTarget } from './target.js';

/** CPU time and memory that an input may take: a base, and a share for each byte. */
const CPU_MS = { base: 250, perByte: 0.005 };
const MEMORY_BYTES = { base: 128 << 20, perByte: 256 };

/** Inputs that are kept to be mutated, and the largest of them. */
const POOL_SIZE = 256;
const POOL_INPUT_BYTES_MAX = 1 << 17;
const FINDINGS_MAX = 10;

export interface Finding {
  readonly problem: string;
  readonly input: Buffer;
}

export interface Tally {
  inputs: number;
  accepted: number;
  /** The first finding of each kind. */
  readonly findings: Finding[];
}

/** Runs the target on generated inputs and their mutations while `more` says so. The same seed gives the same inputs. */
export async function fuzz(target: FuzzTarget, seed: number, more: (tally: Tally) => boolean): Promise<Tally> {
  const tally: Tally = { inputs: 0, accepted: 0, findings: [] };
  const mutator = new Mutator(seed, target.words);
  const pool: Buffer[] = [];
  let fresh: Buffer[] = [];
  while (more(tally) && tally.findings.length < FINDINGS_MAX) {
    const generated = tally.inputs % 4 === 0;
    if (generated && fresh.length === 0)
      fresh = fc.sample(target.inputs, { seed: mutator.below(2 ** 31), numRuns: 25 });
    const input = generated ? fresh.pop()! : mutator.mutate(mutator.pick(pool), mutator.pick(pool));
    const accepted = await count(tally, target, input);
    if (pool.length === 0 || ((generated || accepted) && input.length <= POOL_INPUT_BYTES_MAX))
      pool[pool.length < POOL_SIZE ? pool.length : mutator.below(POOL_SIZE)] = input;
  }
  return tally;
}

/** Runs one input and adds its outcome to the tally. @returns whether the target accepted it */
export async function count(tally: Tally, target: FuzzTarget, input: Buffer): Promise<boolean> {
  const outcome = await judge(target, input);
  if (outcome === true) tally.accepted++;
  if (typeof outcome === 'string' && !tally.findings.some(({ problem }) => kindOf(problem) === kindOf(outcome)))
    tally.findings.push({ problem: outcome, input });
  // A synchronous target would never let the event loop run.
  if (++tally.inputs % 64 === 0) await setImmediate();
  return outcome === true;
}

/** @returns whether the target accepted the input, or the problem in words */
async function judge(target: FuzzTarget, input: Buffer): Promise<boolean | string> {
  const allowed = (limit: typeof CPU_MS): number =>
    (limit.base + limit.perByte * input.length) * (target.costFactor ?? 1);
  // A slow run is repeated: the compiler or the garbage of other inputs may have taken the time.
  for (let tries = 1; ; tries++) {
    const before = usage();
    let accepted: boolean;
    try {
      accepted = await target.run(Buffer.from(input));
    } catch (err) {
      return err instanceof Error ? (err.stack ?? err.message) : `thrown: ${String(err)}`;
    }
    const after = usage();
    // Buffers that are allocated and never touched do not show in the resident size.
    const bytes = Math.max(after.peakBytes - before.peakBytes, after.bufferBytes - before.bufferBytes);
    if (bytes > allowed(MEMORY_BYTES))
      return `too much memory: ${Math.round(bytes / 2 ** 20)} MiB for ${input.length} bytes`;
    const cpuMs = after.cpuMs - before.cpuMs;
    if (cpuMs <= allowed(CPU_MS)) return accepted;
    if (tries === 3) return `too slow: ${Math.round(cpuMs)} ms of CPU for ${input.length} bytes`;
  }
}

function usage(): { cpuMs: number; peakBytes: number; bufferBytes: number } {
  const { userCPUTime, systemCPUTime, maxRSS } = process.resourceUsage();
  const bufferBytes = getHeapStatistics().external_memory;
  return { cpuMs: (userCPUTime + systemCPUTime) / 1000, peakBytes: maxRSS * 1024, bufferBytes };
}

/** Problems are of one kind if they were thrown at the same place, or differ only in numbers. */
function kindOf(problem: string): string {
  return (
    problem
      .match(/^ +at .*/gm)
      ?.slice(0, 3)
      .join() ?? problem.replace(/\d+/g, '')
  );
}
