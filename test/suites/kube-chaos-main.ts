/** `npm run suite -- kube-chaos`: a control plane of several processes that fail by chance, see test/suites/README.md. */

import type { KubeChaosReport } from '../kube/support/chaos/kube-chaos.js';
import { runKubeChaos } from '../kube/support/chaos/kube-chaos.js';
import { missing } from '../support/programs/binaries.js';
import { suiteArgs } from './suite-args.js';

const USAGE = `usage: npm run suite -- kube-chaos [--minutes N] [--seed S] [--dir DIR]

  --minutes N     how long processes fail, default 10
  --seed S        default: from the clock
  --dir DIR       where the cluster keeps its data, default: the system's temporary directory
`;

async function main(): Promise<number> {
  let minutes: number;
  let seed: number;
  let dir: string | undefined;
  try {
    const values = suiteArgs(USAGE, {
      minutes: { type: 'string', default: '10' },
      seed: { type: 'string', default: String(Date.now() % 1_000_000) },
      dir: { type: 'string' },
    });
    minutes = Number(values.minutes);
    seed = Number(values.seed);
    dir = values.dir;
    if (!(minutes > 0)) throw new Error(`--minutes ${values.minutes}`);
    if (!Number.isSafeInteger(seed) || seed < 0) throw new Error(`--seed ${values.seed}`);
  } catch (err) {
    process.stderr.write(`suite kube-chaos: ${(err as Error).message}\n${USAGE}`);
    return 2;
  }
  const reason = missing('keel');
  if (reason) {
    process.stderr.write(`suite kube-chaos: ${reason}\n`);
    return 1;
  }
  const report = await runKubeChaos({
    seed,
    chaosMs: minutes * 60_000,
    members: 3,
    replicas: [1, 1],
    workers: [2],
    deployments: 4,
    statefulSets: 2,
    jobs: 2,
    ...(dir === undefined ? {} : { baseDir: dir }),
    progress: (line) => process.stdout.write(`${line}\n`),
  });
  process.stdout.write(`${summary(report)}\n`);
  if (report.violations.length === 0) return 0;
  for (const violation of report.violations) process.stdout.write(`VIOLATION ${violation}\n`);
  process.stdout.write(
    `\nlogs, data and state.json: ${report.kept}\nreproduce: npm run suite -- kube-chaos --minutes ${minutes} --seed ${seed}\n`,
  );
  return 1;
}

function summary({ kills, pauses, steps, objects, leaders, startS, healS, violations }: KubeChaosReport): string {
  return [
    `${kills} kills, ${pauses} pauses, ${leaders} reigns of leaders; ${steps} steps of clients on ${objects} objects`,
    `started in ${startS.toFixed(1)} s, whole again in ${healS.toFixed(1)} s; ${violations.length} violations`,
  ].join('\n');
}

process.exitCode = await main();
