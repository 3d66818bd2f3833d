/**
 * `npm run bench`: the same load at our three-member cluster and, where an etcd is named, at a three-member etcd in
 * the same run, round by round in turn. Only ratios within a run mean anything on another machine.
 */
import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { quote } from '../src/kube/node/process/shell.js';
import { KEEL_PROGRAM, missing } from '../test/support/binaries.js';
import { writeDocs } from './docs.js';
import { measureHops } from './hops.js';
import { measureKube } from './kube.js';
import type { Metrics } from './metrics.js';
import { FAILED, medianOf } from './metrics.js';
import type { BenchOptions } from './options.js';
import { parseOptions, USAGE } from './options.js';
import { plot } from './plot.js';
import { machine } from './proc.js';
import type { Report } from './report.js';
import { table } from './report.js';
import type { Round } from './rounds.js';
import { prepare, rounds } from './rounds.js';
import { System } from './system.js';

async function main(): Promise<number> {
  let options: BenchOptions | 'help';
  const args = process.argv.slice(2);
  try {
    options = parseOptions(args, process.env);
  } catch (err) {
    console.error(`bench: ${(err as Error).message}\n${USAGE}`);
    return 2;
  }
  if (options === 'help') {
    console.log(USAGE);
    return 0;
  }
  if (options.etcd) process.env.KEEL_TEST_ETCD_BIN = options.etcd;
  const reason = missing(options.subject) ?? (options.etcd ? missing('etcd') : undefined);
  if (reason) {
    console.error(`bench: ${reason}`);
    return 1;
  }
  if (!options.etcd)
    console.error('bench: no etcd is named (--etcd PATH or KEEL_BENCH_ETCD), so there is nothing to compare with');
  if (!args.some((arg) => /^--(only|match)/.test(arg))) firstFigures(options);
  const hops = options.groups.has('hops') ? await measureHops(options) : undefined;
  if (hops !== undefined) console.log(`${hops}\n`);
  const reports: Report[] = [];
  if (options.groups.has('kube')) reports.push(await measureKube(options));
  if ([...options.groups].some((group) => group !== 'kube' && group !== 'hops')) reports.push(await measure(options));
  for (const report of reports) console.log(`${table(report)}\n`);
  const last = reports.at(-1);
  if (last && options.json) writeFileSync(options.json, `${JSON.stringify(last, null, 1)}\n`);
  if (last && options.svg) writeFileSync(options.svg, plot([last]));
  if (options.writeDocs) {
    const shown = args.map((arg, i) => (['--etcd', '--kube-apiserver'].includes(args[i - 1] ?? '') ? 'PATH' : arg));
    writeDocs({ command: `npm run bench -- ${shown.map(quote).join(' ')}`, reports, hops });
  }
  return reports.some(hasFailed) ? 1 : 0;
}

/** Runs `keel bench`, which has the figures that most people come for within seconds. */
function firstFigures({ etcd, dir }: BenchOptions): void {
  const flags = [...(etcd ? ['--etcd', etcd] : []), ...(dir ? ['--dir', dir] : [])];
  spawnSync(process.execPath, [KEEL_PROGRAM, 'bench', ...flags], { stdio: 'inherit' });
  console.error(
    '\nbench: all other rounds follow, which takes a quarter of an hour; Ctrl-C ends them, --only picks some',
  );
}

function hasFailed(report: Report): boolean {
  return report.rounds.some(({ metrics }) => Object.values(metrics).some((f) => f.failed > 0));
}

type Results = Map<string, Metrics[]>;

async function measure(options: BenchOptions): Promise<Report> {
  const notes: string[] = [];
  const versions = new Map<string, string>();
  const before = machine(options.dir ?? tmpdir());
  const list = rounds(options);
  const results = new Map<Round, Results>(list.map((round) => [round, new Map()]));
  const phases = [...new Set(list.map(({ phase }) => phase))];
  for (const phase of phases) {
    const ours = list.filter((round) => round.phase === phase);
    if (phase === 'small') {
      await withSystems(options, versions, async (systems) => {
        for (let i = 0; i < options.repeat; i++) {
          // Each time: the members that the last rounds have killed are new ones.
          for (const system of systems) {
            console.error(`bench: ${system.label}: filling and warming up`);
            await prepare(system, options);
          }
          await runAll(ours, systems, i, results, notes);
        }
      });
      continue;
    }
    // Rounds that change the store permanently start on an empty one each time.
    for (let i = 0; i < options.repeat; i++)
      await withSystems(options, versions, (systems) => runAll(ours, systems, i, results, notes));
  }
  return {
    machine: before,
    options: {
      repetitions: String(options.repeat),
      'seconds a measurement': String(options.durationMs / 1000),
    },
    systems: [...versions].map(([label, version]) => ({ label, version })),
    rounds: list.map((round) => ({
      group: round.group,
      name: round.name,
      metrics: Object.fromEntries([...results.get(round)!].map(([label, all]) => [label, medianOf(all)])),
    })),
    notes,
  };
}

async function withSystems(
  options: BenchOptions,
  versions: Map<string, string>,
  body: (systems: System[]) => Promise<void>,
): Promise<void> {
  const systems: System[] = [];
  let failed = true;
  try {
    const label = options.subject === 'keel' ? 'keel' : 'etcd (2)';
    systems.push(await System.start(label, options.subject, options.dir, options.nodeArgs));
    if (options.etcd) systems.push(await System.start('etcd', 'etcd', options.dir, []));
    for (const system of systems) versions.set(system.label, system.version);
    await body(systems);
    failed = false;
  } finally {
    if (failed)
      for (const { label, cluster } of systems) console.error(`bench: ${label}'s logs are kept in ${cluster.dir}`);
    await Promise.all(systems.map((system) => system.dispose(failed)));
  }
}

async function runAll(
  list: Round[],
  systems: System[],
  repetition: number,
  results: Map<Round, Results>,
  notes: string[],
): Promise<void> {
  for (const [i, round] of list.entries()) {
    // Each goes first in every other round: what the one leaves behind is the other's weather.
    const order = (i + repetition) % 2 === 0 ? systems : [...systems].reverse();
    for (const system of order) {
      if (await system.locateLeader()) notes.push(`the leader of ${system.label} changed before "${round.name}"`);
      const metrics = await round.run(system).catch((err: Error) => {
        notes.push(`${system.label}: "${round.name}" failed: ${err.message}`);
        console.error(`bench: ${notes.at(-1)}`);
        return FAILED;
      });
      const { amount, perSecond, latency, cpuMicros, note } = metrics;
      const said = amount ? `${Math.round(amount.value)} ${amount.unit}` : `${Math.round(perSecond)} per s`;
      const p99 = latency ? `, p99 ${latency.p99.toFixed(2)} ms` : '';
      if (metrics !== FAILED)
        console.error(
          `bench: ${system.label}: ${round.name}: ${said}, CPU ${cpuMicros.toFixed(1)}${p99} ${note ?? ''}`,
        );
      const all = results.get(round)!;
      all.set(system.label, [...(all.get(system.label) ?? []), metrics]);
    }
  }
}

process.exitCode = await main();
