import { readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { REPO_ROOT } from '../test/support/programs/binaries.js';
import type { RoundReport } from './metrics.js';
import type { Report } from './report.js';
import { ceilingRows, summaryRows } from './summary.js';

const path = (extension: string): string => join(REPO_ROOT, `docs/internals/benchmarks.${extension}`);

export function readDocs(): Report {
  return JSON.parse(readFileSync(path('json'), 'utf8')) as Report;
}

/** Replaces the published results. */
export function writeDocs(report: Report): void {
  writeJson(path('json'), report);
  writeFileSync(path('md'), markdown(report));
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

export const publishedTable = (rounds: readonly RoundReport[]): string => rows(summaryRows(rounds, 'Keel', 'etcd'));

export function markdown({ machine, versions, rounds }: Report): string {
  return `# Benchmarks

Use this page to compare Keel's speed and memory with those of etcd ${versions.etcd}. Three members of each store run side by side on one
machine, and sync their logs to its disk. \`npm run bench -- --write-docs\` measures both and writes this page, and \`bench/README.md\` in
the repository describes the method and each load.

**Compare the figures within a row, not between rows.** Rows are measured at different times, and the machine's speed varies.
Only the ratios apply to other machines.

## Results

${publishedTable(rounds)}

- **The ratio** is Keel's figure divided by etcd's. A row has a **verdict** only if the ratio's confidence interval excludes 1.
- **Generator's CPU** is the load generator's share of the CPU time, with Keel and with etcd. A large share narrows the ratio.

## On larger machines

etcd spreads its work over all cores, while a Keel member does most of it on one thread. So etcd may be ahead on a large machine.
The ceiling is the rate at which that thread of the leader would always be busy, computed from its CPU time for a call.
It holds only for that row's clients: with another load generator, such as h2load, a call can cost less and the rate can be higher.

${rows(ceilingRows(rounds))}

## Where Keel costs more

Some large requests take two to four times etcd's CPU time, mostly under a small memory budget. Among them are sorted lists, deletes of
most keys, and watches that replay a long history with gzip. \`test/suites/README.md\` in the repository lists the known cases.

## Machine and builds

The last run had ${machine.memory} of memory, Linux ${machine.kernel}, ${machine.disk}. A load average above 1 at the start
means that other programs were running, or that other rounds had just ended.

${rows(originRows(rounds))}
`;
}

/** Says how each group of rounds was measured. Groups that were measured together share a line. With its head. */
function originRows(rounds: readonly RoundReport[]): string[][] {
  const groups = new Map<string, Set<string>>();
  for (const { group = '', build, node = '', cpu = '', load = '' } of rounds) {
    const origin = [build.replace('-dirty', ''), node, cpu, load].join('|');
    groups.set(origin, (groups.get(origin) ?? new Set()).add(group));
  }
  const lines = [...groups].map(([origin, names]) => [[...names].join(', '), ...origin.split('|')]);
  return [['groups of rounds', 'build', 'Node', 'CPU', 'load average at the start'], ...lines];
}

function rows([head, ...body]: string[][]): string {
  const line = (row: string[]): string => `| ${row.join(' | ')} |`;
  return [line(head!), `|${head!.map(() => '---').join('|')}|`, ...body.map(line)].join('\n');
}
