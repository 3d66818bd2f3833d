import { readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { REPO_ROOT } from '../test/support/programs/binaries.js';
import type { RoundReport, Row } from './metrics.js';
import type { Report } from './report.js';
import { ceilingRows, isMainRound, sections, shortRows, summaryRows, sustainedRows } from './summary.js';

const path = (extension: string): string => join(REPO_ROOT, `docs/internals/benchmarks.${extension}`);

export function readDocs(): Report {
  return JSON.parse(readFileSync(path('json'), 'utf8')) as Report;
}

/** Replaces the published results. */
export function writeDocs(report: Report): void {
  writeJson(path('json'), report);
  // The file's numbers are rounded, and `--page` must give the same page from them.
  writeFileSync(path('md'), markdown(readDocs()));
}

/** Writes a line for each run, and replaces the file in one step. */
export function writeJson(file: string, report: Report): void {
  const text = JSON.stringify(report, (key, value) => {
    if (key === 'histograms') return undefined;
    return typeof value === 'number' ? +value.toPrecision(6) : value;
  });
  writeFileSync(`${file}.new`, `${text.replace(/\{"(name|perSecond)"/g, '\n$&')}\n`);
  renameSync(`${file}.new`, file);
}

const comparisons = (shown: readonly Row[]): string => rows(summaryRows(shown, 'Keel', 'etcd'));
const short = (shown: readonly Row[]): string => rows(shortRows(shown, 'Keel', 'etcd'));

export const mainTable = (rounds: readonly RoundReport[]): string => comparisons(sections(rounds).main);

export function markdown({ machine, versions, rounds }: Report): string {
  const { main, worse, better, others } = sections(rounds);
  const ceilings = ceilingRows(rounds.filter(isMainRound)).map((row) => row.slice(0, 3));
  return `# Benchmarks

Three members of Keel and three of etcd ${versions.etcd} run side by side on one machine, and sync their logs to its disk.
\`npm run bench -- --write-docs\` measures both and writes this page. The repository's \`bench/README.md\` has the method, and further figures.

${comparisons(main)}

- **The ratio** is Keel's figure divided by etcd's. A row has a **verdict** only if the ratio's confidence interval excludes 1. Further
  tables show only that interval.
- **Generator's CPU** is the load generator's share of the CPU time, with Keel and with etcd. A large share narrows the ratio.
- **Compare figures only within a row**, because rows differ in their generator, and the machine's speed varies. Only the ratios apply to other machines.

## Where else Keel is worse

${short(worse)}

Some large requests, such as sorted lists, take up to nine times etcd's CPU time.

## Where else Keel is better

${short(better)}

## No clear difference

${short(others)}

## For two minutes

This is the highest rate of puts of 256 B that each store has held for two minutes within a p99 of 100 ms.
It can exceed the first table's rate, because its generator needs far less CPU time than etcd's \`benchmark\` tool.
The stores were measured minutes apart, so their rates give no ratio.

${rows(sustainedRows(rounds))}

## On larger machines

etcd may be faster on more cores, because a Keel member does most of its work on one thread. The table has that thread's time
per request at the leader, and the rate at which it would always be busy. Each row rests on one measurement, which can understate Keel's CPU time by about a third.

${rows(ceilings)}

## Machine and builds

The machine had ${machine.memory} of memory, Linux ${machine.kernel} and ${machine.disk}. The last column is the share of all cores
that other programs used just before each cluster started.

${rows(originRows(rounds))}
`;
}

/** Says how each group of rounds was measured. Groups that were measured together share a line. With its head. */
function originRows(rounds: readonly RoundReport[]): string[][] {
  const byOrigin = new Map<string, RoundReport[]>();
  for (const round of rounds) {
    const origin = [round.build.replace('-dirty', ''), round.node, round.cpu].join('|');
    byOrigin.set(origin, [...(byOrigin.get(origin) ?? []), round]);
  }
  const lines = [...byOrigin].map(([origin, own]) => {
    const groups = byOrigin.size === 1 ? ['all'] : [...new Set(own.map(({ group }) => group))];
    return [groups.join(', '), ...origin.split('|'), otherProgramsText(own)];
  });
  return [['groups of rounds', 'build', 'Node', 'CPU', 'other programs'], ...lines];
}

function otherProgramsText(rounds: readonly RoundReport[]): string {
  const percents = rounds.flatMap(({ otherCpuShare }) => otherCpuShare ?? []).map((share) => Math.round(100 * share));
  if (percents.length < rounds.length) return 'not recorded';
  percents.sort((a, b) => a - b);
  return `median ${percents[Math.floor(percents.length / 2)]} %, at most ${percents.at(-1)} %`;
}

function rows([head, ...body]: string[][]): string {
  const line = (row: string[]): string => `| ${row.join(' | ')} |`;
  return [line(head!), `|${head!.map(() => '---').join('|')}|`, ...body.map(line)].join('\n');
}
