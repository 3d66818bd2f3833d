/** `npm run suite -- mixed`: clusters of Keel and etcd with real processes, see test/suites/README.md. */

import { summaryOf } from '../support/chaos/report.js';
import { runScenario } from '../support/chaos/run.js';
import { drawnKills } from '../support/chaos/scenarios/drawn-kills.js';
import { move } from '../support/chaos/scenarios/move.js';
import { runCatchUp } from '../support/mixed/away.js';
import type { StoreKind } from '../support/programs/binaries.js';
import { etcdctlBinary, missing } from '../support/programs/binaries.js';
import { corruptionChecks } from '../support/servers/cluster/etcd-flags.js';
import { positive, suiteArgs } from './suite-args.js';

const USAGE = `usage: npm run suite -- mixed [--only move|secure|kills|away] [--kinds K,K,K] [--minutes N] [--entries N] [--seed S]

  --only PART   move: three etcds become other etcds, Keels and etcds again, under load
                secure: the same over TLS, with users
                kills: kills, pauses and cuts in clusters of both kinds
                away: members catch up from a leader of the other kind
  --kinds K,K,K of the members that are killed; default: etcd,etcd,keel and etcd,keel,keel
  --minutes N   of kills in each cluster, default 1
  --entries N   that a member misses, default 100000
  --seed S      default: from the clock

KEEL_TEST_ETCD_BIN names the etcd, of 3.5, 3.6 or 3.7.
`;

const KINDS: readonly (readonly StoreKind[])[] = [
  ['etcd', 'etcd', 'keel'],
  ['etcd', 'keel', 'keel'],
];

function kindOf(name: string): StoreKind {
  if (name !== 'etcd' && name !== 'keel') throw new Error(`--kinds ${name}: etcd or keel is meant`);
  return name;
}

const began = performance.now();
function say(line: string): void {
  const seconds = (performance.now() - began) / 1000;
  process.stdout.write(`${seconds.toFixed(0).padStart(5)} s  ${line}\n`);
}

async function main(): Promise<number> {
  const values = suiteArgs(USAGE, {
    only: { type: 'string' },
    kinds: { type: 'string' },
    minutes: { type: 'string', default: '1' },
    entries: { type: 'string', default: '100000' },
    seed: { type: 'string', default: String(Date.now() % 1_000_000) },
  });
  const reason = missing('keel') ?? missing('etcd') ?? (etcdctlBinary() ? undefined : 'no etcdctl on PATH');
  if (reason) {
    process.stderr.write(`suite mixed: ${reason}\n`);
    return 1;
  }
  const { only } = values;
  const seed = Number(values.seed);
  const clusters = values.kinds === undefined ? KINDS : [values.kinds.split(',').map(kindOf)];
  say(`seed ${seed}`);
  let failures = 0;
  const parts: Record<string, () => Promise<void>> = {
    move: async () => void (failures += await moves(false, seed)),
    secure: async () => void (failures += await moves(true, seed)),
    kills: async () => {
      for (const kinds of clusters) failures += await kills(kinds, 60 * positive('minutes', values.minutes), seed);
    },
    away: async () => {
      const reports = await runCatchUp(Number(values.entries), say);
      failures += reports.filter(({ isBySnapshot, hashes }) => !isBySnapshot || hashes.length !== 1).length;
    },
  };
  if (only !== undefined && !(only in parts)) {
    process.stderr.write(`suite mixed: --only ${only}\n${USAGE}`);
    return 2;
  }
  for (const [name, run] of Object.entries(parts)) if (only === undefined || only === name) await run();
  say(failures === 0 ? 'all is well' : `${failures} failures`);
  return failures === 0 ? 0 : 1;
}

async function moves(secure: boolean, seed: number): Promise<number> {
  say(secure ? 'the move over TLS, with users' : 'the move');
  const to = ['etcd', 'keel', 'etcd'] as const;
  const report = await runScenario(move({ to, secure }), { seed, progress: say });
  for (const [i, { errors }] of report.epochs.entries())
    say(`errors while all became ${to[i]}: ${JSON.stringify(errors)}`);
  say(summaryOf(report));
  return report.violations.length;
}

async function kills(kinds: readonly StoreKind[], seconds: number, seed: number): Promise<number> {
  say(`kills, pauses and cuts: ${kinds.join(', ')}`);
  const scenario = drawnKills({ cluster: { kinds, flags: corruptionChecks(), peerProxies: true }, lossy: 'none' });
  const report = await runScenario({ ...scenario, seconds }, { seed, progress: say });
  say(summaryOf(report));
  return report.violations.length;
}

process.exitCode = await main();
