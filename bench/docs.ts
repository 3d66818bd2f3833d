import { readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { REPO_ROOT } from '../test/support/binaries.js';
import { plot } from './plot.js';
import type { Report } from './report.js';
import { headLines, roundRows } from './report.js';
import { ceilingRows, summaryRows } from './summary.js';

const path = (extension: string): string => join(REPO_ROOT, `docs/internals/benchmarks.${extension}`);

export function readDocs(): Report {
  return JSON.parse(readFileSync(path('json'), 'utf8')) as Report;
}

/** Replaces the published results. */
export function writeDocs(report: Report): void {
  writeJson(path('json'), report);
  writeFileSync(path('md'), markdown(report));
  writeFileSync(path('svg'), plot(report));
}

/** Writes a line for each run, and replaces the file in one step. */
export function writeJson(file: string, report: Report): void {
  const text = JSON.stringify(report, (_, value) => (typeof value === 'number' ? +value.toPrecision(6) : value));
  writeFileSync(`${file}.new`, `${text.replace(/\{"(name|perSecond)"/g, '\n$&')}\n`);
  renameSync(`${file}.new`, file);
}

export function markdown(report: Report): string {
  const { rounds } = report;
  const builds = [...new Set(rounds.map(({ build }) => build.replace('-dirty', '')))].join(' and ');
  const counts = [...new Set(rounds.flatMap(({ runs }) => Object.values(runs).map(({ length }) => length)))];
  return `# Benchmarks

\`npm run bench -- --write-docs\` measured the build ${builds} and wrote this page.

Three members of each store, or one below kube-apiserver, share one machine with the load, with fsync, so only the ratios
apply elsewhere. Each figure is the median of ${counts.sort().join(' or ')} runs in which Keel and etcd alternate; the span is that of the single
pairs of runs. Rates are those of etcd's own \`benchmark\` tool, but for the rows of h2load and of watch events: these
clients cost the machine less, and leave more of it to the stores. [The method](../../bench/README.md) has the details.

## Wins and losses

"Even" is within 15 %.

${rows(summaryRows(rounds))}

![ratios](benchmarks.svg)

## On larger machines

Few shared cores reward little CPU time for a call. With cores to spare, etcd spreads its work over them, while a member of
Keel does most of it on one thread. The ceiling is the rate at which that thread of the leader is always busy. It is
computed from the thread's CPU time, not measured, and more cores do not raise it: there etcd may be ahead.

${rows(ceilingRows(rounds))}

## All rounds

\`\`\`text
${headLines(report).join('\n')}
\`\`\`

${rows(roundRows(rounds))}
`;
}

function rows([head, ...body]: string[][]): string {
  const line = (row: string[]): string => `| ${row.join(' | ')} |`;
  return [line(head!), `|${head!.map(() => '---').join('|')}|`, ...body.map(line)].join('\n');
}
