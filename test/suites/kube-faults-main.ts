/** `npm run suite -- kube-faults`: informers, queues and elections of keel/kube under drawn faults, on a real server. */
import { randomInt } from 'node:crypto';
import type { Outcome } from '../kube/support/faults/batch.js';
import { playBatch } from '../kube/support/faults/batch.js';
import { RestartableServer } from '../kube/support/faults/server.js';
import { rerunOnLoopback } from './loopback-only.js';
import { positive, suiteArgs } from './suite-args.js';

const USAGE = `usage: npm run suite -- kube-faults [--server NAME] [--runs N] [--seed S] [--at-once N]

  --server NAME  keel (the default), or kube-apiserver, which needs Linux and \`npm run tools -- etcd-3.5 kubernetes\`
  --runs N       number of runs; default 20
  --seed S       seed of the first run; the next has S + 1. Default: a new one
  --at-once N    runs that share the server at a time, and one restart of it; default 20
`;

async function main(): Promise<number> {
  const values = suiteArgs(USAGE, {
    server: { type: 'string', default: 'keel' },
    runs: { type: 'string', default: '20' },
    seed: { type: 'string', default: String(randomInt(1, 1e9)) },
    'at-once': { type: 'string', default: '20' },
  });
  const { server: kind } = values;
  if (kind !== 'keel' && kind !== 'kube-apiserver') throw new Error('--server takes keel or kube-apiserver');
  const first = positive('seed', values.seed);
  const seeds = Array.from({ length: positive('runs', values.runs) }, (_, i) => first + i);
  const atOnce = Math.ceil(positive('at-once', values['at-once']));
  const rerunStatus = kind === 'keel' ? undefined : rerunOnLoopback();
  if (rerunStatus !== undefined) return rerunStatus;
  for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => process.exit(2));
  console.log(`${seeds.length} runs of keel/kube on ${kind}, with --seed ${first}.`);
  const server = await RestartableServer.start(kind);
  const outcomes: Outcome[] = [];
  while (seeds.length > 0) {
    outcomes.push(...(await playBatch(server, seeds.splice(0, atOnce))));
    const failed = outcomes.filter(({ failure }) => failure !== undefined);
    for (const { seed, failure } of failed) {
      console.log(`\n${failure}\nreplay: npm run suite -- kube-faults --server ${kind} --seed ${seed} --runs 1`);
    }
    if (failed.length > 0) {
      console.log(`\nFAILED: ${failed.length} of ${outcomes.length} runs.`);
      return 1;
    }
    console.log(`${seeds.length === 0 ? 'PASSED: ' : ''}${totals(outcomes)}`);
  }
  return 0;
}

function totals(outcomes: readonly Outcome[]): string {
  const sum = (name: 'faults' | 'terms' | 'staleSteps') => outcomes.reduce((all, one) => all + one[name], 0);
  return `${outcomes.length} runs, ${sum('faults')} faults, ${sum('terms')} terms of leaders, ${sum('staleSteps')} times a stale informer`;
}

process.exitCode = await main().catch((err: Error) => {
  console.error(`suite kube-faults: ${err.message}`);
  return 2;
});
// The servers end with this process.
process.stdout.write('', () => process.exit());
