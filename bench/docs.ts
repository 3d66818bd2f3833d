import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { REPO_ROOT } from '../test/support/binaries.js';
import { plot } from './plot.js';
import type { Report } from './report.js';
import { cells, HEAD, headLines } from './report.js';
import { summaryRows } from './summary.js';

/** A call of `npm run bench` and what it measured. */
export interface Run {
  readonly command: string;
  readonly reports: readonly Report[];
  /** Steps of a put, as a table in Markdown. */
  readonly hops?: string | undefined;
}

const path = (extension: string): string => join(REPO_ROOT, `docs/internals/benchmarks.${extension}`);

/** Replaces the published results by those of this run. */
export function writeDocs(run: Run): void {
  const build = execFileSync('git', ['describe', '--always', '--dirty', '--abbrev=8'], {
    cwd: REPO_ROOT,
    encoding: 'utf8',
  }).trim();
  writeFileSync(path('json'), `${JSON.stringify({ build, ...run }, null, 1)}\n`);
  writeFileSync(path('md'), markdown(run, build));
  writeFileSync(path('svg'), plot(run.reports));
}

export function markdown({ command, reports, hops }: Run, build: string): string {
  return [
    '# Benchmarks',
    '',
    `One run of the build ${build}. This command measured it and wrote this page:`,
    '',
    '```text',
    command,
    '```',
    '',
    'Three members of each store, or one below an API server, share one machine with the load, with fsync, so only the ratios',
    'apply elsewhere. Each result is the median of the repetitions, in which the systems alternate. Values have 256 bytes: large',
    'values, and machines with cores to spare, favour etcd more. [The method](../../bench/README.md) has the details.',
    '',
    '## Wins and losses',
    '',
    'The peer is etcd or, for Kubernetes objects, a real kube-apiserver with its etcd. "Even" is within 15 %.',
    '',
    ...rows(summaryRows(reports.flatMap(({ rounds }) => rounds))),
    '',
    '![ratios](benchmarks.svg)',
    '',
    ...(hops === undefined ? [] : ['## One put, step by step', '', hops, '']),
    '## All rounds',
    '',
    ...reports.flatMap((report) => ['```text', ...headLines(report), '```', '', ...rows([HEAD, ...cells(report)]), '']),
  ].join('\n');
}

function rows([head, ...body]: string[][]): string[] {
  const line = (row: string[]): string => `| ${row.map((cell) => cell.replaceAll('|', '\\|')).join(' | ')} |`;
  return [line(head!), `|${head!.map(() => '---').join('|')}|`, ...body.map(line)];
}
