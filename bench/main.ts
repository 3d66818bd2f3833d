/**
 * `npm run bench`: the same load at our cluster and, where an etcd is named, at one of etcd beside it. Only ratios
 * within a run mean anything on another machine.
 */
import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { findProgram, KEEL_PROGRAM, missing, missingProgram, REPO_ROOT } from '../test/support/programs/binaries.js';
import { agedStage } from './aged.js';
import { measureClients } from './client.js';
import { connectionStage } from './connections.js';
import { mainTable, readDocs, writeDocs, writeJson } from './docs.js';
import { fullStage } from './full.js';
import { measureGrowth } from './growth/measure.js';
import { kubeStage } from './kube.js';
import { kubernetesStages } from './kubernetes.js';
import { largeStages } from './large.js';
import { lightStages } from './light.js';
import type { RoundReport } from './metrics.js';
import { medianOf } from './metrics.js';
import type { BenchOptions } from './options.js';
import { parseOptions, sidesOf, USAGE } from './options.js';
import { busyShare, machine } from './proc.js';
import { measureQuotas } from './quotas.js';
import type { Report } from './report.js';
import { roundText, table, withFigures } from './report.js';
import { smallStages } from './rounds.js';
import { slowDiskStages } from './slow-disk.js';
import type { Stage } from './stage.js';
import { runStage } from './stage.js';
import { measureStart } from './start.js';
import { rowNamesOf, rowsOf, SUSTAINED } from './summary.js';
import { sustainedStage } from './sustained.js';
import { toolStages } from './tool.js';
import { measureValues } from './values.js';

async function main(): Promise<number> {
  let options: BenchOptions | 'help' | 'page';
  try {
    options = parseOptions(process.argv.slice(2), process.env);
  } catch (err) {
    console.error(`bench: ${(err as Error).message}\n${USAGE}`);
    return 2;
  }
  if (options === 'help') console.log(USAGE);
  if (options === 'page') writeDocs(readDocs());
  if (typeof options === 'string') return 0;
  const reason = findPrograms(options);
  if (reason) {
    console.error(`bench: ${reason}`);
    return 1;
  }
  // This folder holds all data, so that Ctrl-C leaves no gigabytes behind.
  const dir = mkdtempSync(join(options.dir ?? tmpdir(), 'keel-bench-'));
  process.once('exit', () => rmSync(dir, { recursive: true, force: true, maxRetries: 5 }));
  options.dir = dir;
  if (!options.isTable && !options.isPart) firstFigures(options);
  const { groups, isTable, match } = options;
  // These groups compare no stores, and so print tables of their own.
  const apart = [
    ['client', measureClients],
    ['values', measureValues],
    ['quotas', measureQuotas],
    ['start', measureStart],
  ] as const;
  const chosen = apart.filter(([group]) => groups.has(group) && !isTable && !match);
  for (const [, tableOf] of chosen) console.log(`${await tableOf(options)}\n`);
  const growths = groups.has('growth') && !isTable ? await measureGrowth(options) : [];
  const hasFailed = growths.includes('failed');
  const stages = chosenStages(options);
  if (stages.length === 0) {
    if (chosen.length > 0 || growths.length > 0) return hasFailed ? 1 : 0;
    console.error('bench: no round matches');
    return 2;
  }
  const report = await measure(stages, options);
  console.log(table(report, labelsOf(options)));
  if (options.writeDocs) console.log(`\n${mainTable(readDocs().rounds)}`);
  const runs = report.rounds.flatMap((round) => Object.values(round.runs).flat());
  return hasFailed || runs.some((run) => run.failed > 0) ? 1 : 0;
}

/** Completes the options by what `npm run tools` has installed. @returns why the run is impossible */
function findPrograms(options: BenchOptions): string | undefined {
  if (options.writeDocs && Number.parseInt(process.versions.node, 10) < 24)
    return `the published table is measured on Node 24, and this is ${process.version}; --table runs on any`;
  for (const { program } of options.otherKeels)
    if (program && !existsSync(program)) return `--older: ${program} is missing; build that copy first`;
  if (options.isTable) options.kubeApiserver ??= findProgram('kube-apiserver');
  if (options.isTable && !options.hasNoEtcd) {
    options.etcd ??= findProgram('etcd-3.7');
    if (!options.etcd) return missingProgram('etcd-3.7');
    if (!findProgram('h2load') && !options.isPart) return missingProgram('h2load');
    if (!options.kubeApiserver && !options.isPart) return missingProgram('kube-apiserver');
  }
  if (options.etcd) process.env.KEEL_TEST_ETCD_BIN = options.etcd;
  else if (options.otherKeels.length === 0)
    console.error('bench: no etcd is named (--etcd PATH or KEEL_BENCH_ETCD), so there is nothing to compare with');
  const noTool = missingProgram('benchmark');
  if (noTool && options.isTable && !options.isPart) return noTool;
  if (noTool) console.error(`bench: the groups light, tool and large are left out: ${noTool}`);
  return missing(options.subject) ?? (options.etcd ? missing('etcd') : undefined);
}

/** Runs `keel bench`, which has the figures that most people come for within seconds. */
function firstFigures({ etcd, dir }: BenchOptions): void {
  const flags = [...(etcd ? ['--etcd', etcd] : []), ...(dir ? ['--dir', dir] : [])];
  spawnSync(process.execPath, [KEEL_PROGRAM, 'bench', ...flags], { stdio: 'inherit' });
  console.error('\nbench: all other rounds follow, which can take an hour; Ctrl-C ends them, --only picks some');
}

function chosenStages(options: BenchOptions): Stage[] {
  const hasTool = findProgram('benchmark') !== undefined;
  const all: Stage[] = [
    ...kubernetesStages(options),
    ...slowDiskStages(options),
    ...(hasTool ? [...lightStages(options), ...toolStages(options)] : []),
    kubeStage(options),
    connectionStage(options),
    ...smallStages(options),
    // These come last, so that a run that is cut short has all rows of the page's first table.
    ...(hasTool ? largeStages(options) : []),
    fullStage(options),
    agedStage(options),
    sustainedStage(options),
  ];
  const isChosen = ({ group, name }: Stage['rounds'][number]): boolean => {
    const rows = rowNamesOf(name);
    const matches = [name, ...rows].some((text) => options.match?.test(text) ?? true);
    return options.groups.has(group) && matches && (!options.isTable || rows.length > 0 || name === SUSTAINED);
  };
  return all
    .filter(({ labels, rounds }) => labels.length > 0 && rounds.some(isChosen))
    .map((stage) => ({ ...stage, rounds: stage.rounds.filter((round) => round.isNeeded || isChosen(round)) }));
}

const labelsOf = (options: BenchOptions): string[] => sidesOf(options).map(({ label }) => label);

/** Writes the JSON file after every round, and the published table after every stage, so that Ctrl-C loses little. */
async function measure(stages: Stage[], options: BenchOptions): Promise<Report> {
  const git = ['describe', '--always', '--abbrev=8', '--dirty'];
  const build = options.writeDocs ? execFileSync('git', git, { cwd: REPO_ROOT, encoding: 'utf8' }).trim() : '';
  const report: Report = { machine: machine(options.dir ?? tmpdir()), versions: {}, rounds: [] };
  const run = { build, node: process.version, cpu: report.machine.cpu };
  const [ours, ...others] = labelsOf(options);
  const total = options.repeat * stages.reduce((sum, { rounds }) => sum + rounds.length, 0);
  let done = 0;
  for (const stage of stages) {
    // No member runs between two stages, so whatever uses the cores now is another program.
    const otherCpuShare = await busyShare();
    const empty = () => Object.fromEntries(stage.labels.map((label) => [label, []]));
    const rounds = stage.rounds.map(
      ({ name, group }): RoundReport => ({ name, group, ...run, otherCpuShare, runs: empty() }),
    );
    report.rounds.push(...rounds);
    for (let i = 0; i < options.repeat; i++) {
      await runStage(stage, (name, slices, versions) => {
        const round = rounds.find((other) => other.name === name)!;
        for (const label of stage.labels) round.runs[label]!.push(...slices[label]!);
        round.slices = round.runs[stage.labels[0]!]!.length;
        round.rows = Object.fromEntries(others.map((other) => [other, rowsOf(round, ours!, other)]));
        Object.assign(report.versions, versions);
        console.error(
          `[${++done}/${total}, ${round.slices} slices, ${Math.round(process.uptime())} s]\n${roundText(round)}`,
        );
        if (options.json) writeJson(options.json, withFigures(report));
      });
    }
    if (options.writeDocs) publish(report);
  }
  return report;
}

/** Replaces these rounds in the published table. It has only this Keel and etcd, and the median in place of their slices. */
function publish({ machine, versions, rounds }: Report): void {
  const published = readDocs();
  const shown = <T>(byLabel: Record<string, T>) =>
    Object.entries(byLabel).filter(([label]) => /^(kube-apiserver on )?(keel|etcd)$/.test(label));
  const shortened = (round: RoundReport): RoundReport => ({
    ...round,
    runs: Object.fromEntries(shown(round.runs).map(([label, slices]) => [label, [medianOf(slices)]])),
    rows: Object.fromEntries(shown(round.rows ?? {})),
  });
  const kept = published.rounds.filter(({ name }) => !rounds.some((round) => round.name === name));
  writeDocs({
    machine,
    versions: Object.fromEntries(shown({ ...published.versions, ...versions })),
    rounds: [...kept, ...rounds.map(shortened)],
  });
}

process.exitCode = await main();
