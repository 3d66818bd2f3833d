/** `npm run suite -- failover`: Go programs in drawn layouts must fare no worse with client failover than without it. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buildGoClient } from '../support/clients/go-client.js';
import { judge } from '../support/failover/judge.js';
import { drawRound } from '../support/failover/layouts.js';
import { positive, suiteArgs } from './suite-args.js';

const USAGE = `usage: npm run suite -- failover [--rounds N] [--layouts N] [--seed N] [--keel PATH]

  --rounds N    faults; default 8
  --layouts N   programs in each round; default 13. Many more overload two cores, and requests then fail on both clusters
  --seed N      seed of the first round; default: a random one
  --keel PATH   dist/cli/keel.js of another build

Prints each layout's figures as on/off. The exit code is 1 if failover has done harm. It needs Go, nginx and etcd 3.7.
`;

const args = suiteArgs(USAGE, {
  rounds: { type: 'string', default: '8' },
  layouts: { type: 'string', default: '13' },
  seed: { type: 'string', default: String(1 + Math.floor(Math.random() * 1e6)) },
  keel: { type: 'string' },
});
const folder = mkdtempSync(join(tmpdir(), 'keel-go-client-'));
try {
  const programs = { goClient: await buildGoClient(folder), keel: args.keel };
  const first = positive('seed', args.seed);
  const layouts = positive('layouts', args.layouts);
  const rounds = Array.from({ length: positive('rounds', args.rounds) }, (_, i) => drawRound(first + i, layouts));
  await judge(rounds, programs, (verdicts, round) => {
    const fault = `${round.cut.join(' and ')} cut off, ${round.password ? 'with' : 'without'} a password`;
    console.log(`seed ${first + rounds.indexOf(round)}: ${fault}`);
    for (const { layout, on, off, harms } of verdicts) {
      const figures = (Object.keys(on) as (keyof typeof on)[]).map((name) => `${name} ${on[name]}/${off[name]}`);
      const verdict = harms.length === 0 ? 'ok' : `HARM (${harms.join('; ')})`;
      console.log(`  ${verdict}  ${layout.route} ${layout.endpoints.join()}, ${layout.work}: ${figures.join(', ')}`);
      if (harms.length > 0) process.exitCode = 1;
    }
  });
} finally {
  rmSync(folder, { recursive: true, force: true });
}
