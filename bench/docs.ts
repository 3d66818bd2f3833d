import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { REPO_ROOT } from '../test/support/binaries.js';
import { plot } from './plot.js';
import type { Report } from './report.js';
import { barRows, cells, HEAD, headLines } from './report.js';

/** A call of `npm run bench` and what it measured. */
export interface Run {
  readonly command: string;
  readonly reports: readonly Report[];
  /** Steps of a put, as a table in Markdown. */
  readonly hops?: string | undefined;
}

const path = (extension: string): string => join(REPO_ROOT, `docs/benchmarks.${extension}`);

/** Writes docs/benchmarks.*: what this run measured takes the place of older figures, and other rounds keep theirs. */
export function writeDocs(run: Run): void {
  const runs = mergeRuns(JSON.parse(readFileSync(path('json'), 'utf8')) as Run[], run);
  writeFileSync(path('json'), `${JSON.stringify(runs, null, 1)}\n`);
  writeFileSync(path('md'), markdown(runs));
  writeFileSync(path('svg'), plot(runs.flatMap(({ reports }) => reports)));
}

export function mergeRuns(older: readonly Run[], run: Run): Run[] {
  const names = new Set(run.reports.flatMap(({ rounds }) => rounds.map(({ name }) => name)));
  const kept = older.map(({ command, reports, hops }) => ({
    command,
    hops: run.hops === undefined ? hops : undefined,
    reports: reports
      .map((report) => ({ ...report, rounds: report.rounds.filter(({ name }) => !names.has(name)) }))
      .filter(({ rounds }) => rounds.length > 0),
  }));
  return [...kept.filter(({ reports, hops }) => reports.length > 0 || hops !== undefined), run];
}

function markdown(runs: readonly Run[]): string {
  const bar = barRows(runs.flatMap(({ reports }) => reports));
  return [
    '# Benchmarks',
    '',
    'Written by `npm run bench -- --write-docs`; do not edit it. `bench/README.md` says how it measures.',
    'Three members of each store, or one below an API server, share one machine with the load, with fsync. So only the ratios',
    'apply elsewhere. Each figure is the median of the repetitions, in which the systems alternate.',
    '',
    '## The bar',
    '',
    'Ratios to etcd or, below, to a real kube-apiserver with its etcd.',
    '',
    ...rows([['work', 'wanted', 'ratio', ''], ...bar]),
    '',
    '![ratios](benchmarks.svg)',
    '',
    ...runs.flatMap(({ command, hops }) =>
      hops === undefined ? [] : ['## One put, step by step', '', '```text', command, '```', '', hops, ''],
    ),
    '## All figures',
    '',
    ...runs.flatMap(({ command, reports }) =>
      reports.flatMap((report) => [
        '```text',
        command,
        ...headLines(report),
        '```',
        '',
        ...rows([HEAD, ...cells(report)]),
        '',
      ]),
    ),
  ].join('\n');
}

function rows([head, ...body]: string[][]): string[] {
  const line = (row: string[]): string => `| ${row.map((cell) => cell.replaceAll('|', '\\|')).join(' | ')} |`;
  return [line(head!), `|${head!.map(() => '---').join('|')}|`, ...body.map(line)];
}
