/** Runs drawn pairs of faults on Keel and on etcd, and prints the findings. */
import { mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { inputOfPair, maybeReportKnown } from '../../known-failures.js';
import type { TrialBase } from '../trial.js';
import { runInNamespaces } from '../trial.js';
import type { Pair } from './draw.js';
import { describePair, drawPair } from './draw.js';
import type { Outcome } from './judge.js';
import { confirmed, judgePair, longestOutage, REQUEST_KINDS } from './judge.js';

export interface PairTrial extends TrialBase {
  readonly pair: Pair;
}

export interface PairOptions {
  /** The pairs have consecutive seeds, beginning with this one. */
  readonly seed: number;
  readonly pairs: number;
  /** The number of pairs that run at once. */
  readonly jobs: number;
  /** The directory with the compiled tools, which also takes the logs. */
  readonly top: string;
  readonly keep: boolean;
  /** The command that starts the suite with the same programs. */
  readonly command: string;
}

const MAIN = new URL('trial-main.js', import.meta.url);

function summary({ responses, keptLease }: Outcome): string {
  const outages = REQUEST_KINDS.map((kind) => (longestOutage(responses[kind]) / 1000).toFixed(1));
  return `${outages.join('/')} s${keptLease ? '' : ', lease lost'}`;
}

/** Runs Keel and etcd at the same time, so that a busy machine slows both. @returns undefined if a trial broke off */
async function runOnce(pair: Pair, dir: string, tools: string): Promise<[Outcome, Outcome] | undefined> {
  const run = (kind: PairTrial['kind']) => {
    const trial: PairTrial = { pair, kind, dir: join(dir, kind), tools };
    return runInNamespaces<Outcome>(MAIN, trial).catch(() => undefined);
  };
  mkdirSync(dir, { recursive: true });
  const [keel, etcd] = await Promise.all([run('keel'), run('etcd')]);
  return keel && etcd && [keel, etcd];
}

/** @returns whether the pair passed */
async function runPair(seed: number, { top, keep, command }: PairOptions): Promise<boolean> {
  const pair = drawPair(seed);
  const dir = join(top, `seed-${seed}`);
  const runs: string[][] = [];
  let findings: string[] | undefined;
  let attempts = 0;
  while (!findings) {
    const outcomes = await runOnce(pair, join(dir, `run-${++attempts}`), top);
    if (outcomes) runs.push(judgePair(...outcomes));
    const result = outcomes ? `Keel ${summary(outcomes[0])}; etcd ${summary(outcomes[1])}` : 'a trial broke off';
    console.log(`seed ${seed}, run ${attempts}: ${result} (${describePair(pair)})`);
    findings = attempts - runs.length >= 3 ? ['three trials broke off'] : confirmed(runs);
  }
  const unknown = findings.filter((finding) => !maybeReportKnown(inputOfPair(pair, seed), finding));
  if (unknown.length > 0) {
    console.log(`PROBLEM seed ${seed}: ${unknown.join('; ')}\n  replay: ${command} --pairs 1 --seed ${seed}`);
  } else if (!keep) {
    rmSync(dir, { recursive: true, force: true, maxRetries: 10 });
  }
  return unknown.length === 0;
}

/** @returns whether all pairs passed */
export async function runPairs(options: PairOptions): Promise<boolean> {
  const { seed, pairs, jobs } = options;
  console.log(`The times are the longest outages of ${REQUEST_KINDS.join('/')}.`);
  const failed: number[] = [];
  let next = seed;
  const work = async (): Promise<void> => {
    while (next < seed + pairs) {
      const own = next++;
      if (!(await runPair(own, options))) failed.push(own);
    }
  };
  await Promise.all(Array.from({ length: jobs }, work));
  console.log(`Pairs run: ${pairs}, from seed ${seed}. Seeds that failed: ${failed.join(', ') || 'none'}.`);
  return failed.length === 0;
}
