import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { markdown, readDocs } from '../../bench/docs.js';
import type { Metrics } from '../../bench/metrics.js';
import { amountOf, FAILED, toMetrics, withBackground } from '../../bench/metrics.js';
import { parseOptions, sidesOf } from '../../bench/options.js';
import { withFigures } from '../../bench/report.js';
import { rowNamesOf, rowsOf, SUSTAINED, summary } from '../../bench/summary.js';
import { Histogram } from '../../src/tools/bench/histogram.js';

/** The first of these rows is in the page's first table, and the second is not. */
const READS = 'linearizable reads, 1,000 clients';
const RENEWALS = 'lease renewals, 200 clients';
const rate = (perSecond: number): Metrics => ({ ...FAILED, failed: 0, note: '', operations: 1000, perSecond });
const times = (count: number, slice: Metrics): Metrics[] => Array(count).fill(slice);

function page(name: string, keel: Metrics[], etcd: Metrics[]): string {
  const round = { name, build: 'abc123', runs: { keel, etcd } };
  return markdown({ machine: {}, versions: {}, rounds: [{ ...round, rows: { etcd: rowsOf(round, 'keel', 'etcd') } }] });
}

test('the benchmark page names its build, and shows a ratio with its interval and its verdict', () => {
  const text = page(READS, times(4, rate(2000)), times(4, rate(1000)));
  expect(text).toContain('| abc123 |');
  expect(text).toMatch(/clients \| 2,000 \/s \| 1,000 \/s \| 2\.00x \| 1\.\d\d to 2\.\d\d \| better \|/);
});

test('the benchmark page gives no verdict on a large ratio whose slices disagree', () => {
  const text = page(READS, [9000, 500, 9000, 9000].map(rate), times(4, rate(1000)));
  expect(text).toMatch(/\| 1\.71x \| 0\.\d\d to [\d.]+ \| {2}\|/);
});

test("the benchmark page shows the generator's share of the CPU only where the load saturates the machine", () => {
  const runs = (generatorShare: number) => times(3, { ...rate(10), generatorShare });
  expect(page(READS, runs(0.6), runs(0.35))).toContain('| 60 and 35 % |');
  expect(page('puts of 256 B, 1 client', runs(0.6), runs(0.35))).not.toContain('60 and 35');
});

test('the benchmark page shows a 99th percentile only if it rests on 10,000 calls', () => {
  const rowWith = (calls: number) => {
    const latency = new Histogram();
    for (let i = 0; i < calls; i++) latency.record(8);
    const slices = times(4, toMetrics({ done: calls, failed: 0, elapsedMs: 1000, latency }, 1e6, 'own'));
    return /light load: p99.*/.exec(page('1,000 puts per second of 3 KB', slices, slices))![0];
  };
  expect(rowWith(2500)).toMatch(/\| 8 ms \| 8 ms \| 0\.\d\d to 1\.\d\d \|/);
  expect(rowWith(2499)).toContain('|  |  | too few samples |');
});

test('the benchmark page shows a loss where less is better', () => {
  const text = page('CPU to save 300 MB', times(3, amountOf(200, 'ms', '')), times(3, amountOf(100, 'ms', '')));
  const section = text.split('\n## ').find((part) => part.startsWith('Where else Keel is worse'));
  expect(section).toMatch(/\| CPU to save 300 MB \| 200 ms \| 100 ms \| 1\.\d\d to 2\.\d\d \|/);
});

test('the benchmark page begins with twelve rows, and shows every other row that etcd wins before the rest', () => {
  const report = readDocs();
  const [main = '', worse = '', better = '', others = ''] = markdown(report).split('\n## ');
  const namesIn = (text: string) => [...text.matchAll(/^\| (?!work )(.+?) \|/gm)].map(([, name]) => name);
  expect(namesIn(main)).toHaveLength(12);
  const verdictsIn = (text: string) => {
    const shown = summary(report.rounds, 'etcd').filter(({ work }) => namesIn(text).includes(work));
    return [...new Set(shown.map(({ comparison }) => comparison?.verdict ?? 'none'))];
  };
  expect([worse, better, others].map(verdictsIn)).toEqual([['worse'], ['better'], ['none']]);
  const measured = report.rounds.flatMap(({ name }) => rowNamesOf(name));
  expect(namesIn(main + worse + better + others).sort()).toEqual(measured.sort());
});

test('the benchmark page shows the rate that each store has held for two minutes', () => {
  const held = (perSecond: number, p99: number) => [{ ...rate(perSecond), latency: { p50: 1, p99, p999: 1, max: 1 } }];
  expect(page(SUSTAINED, held(9000, 60), held(4000, 90))).toContain(
    '| Keel | 9,000 /s | 60 ms |\n| etcd | 4,000 /s | 90 ms |',
  );
});

test('the published benchmark page is the one that its JSON file gives', () => {
  const published = readFileSync(new URL('../../docs/internals/benchmarks.md', import.meta.url), 'utf8');
  expect(published).toBe(markdown(readDocs()));
});

test('the benchmark page says how much of the CPU other programs used, or that this is unknown', () => {
  const pageOf = (...shares: { otherCpuShare?: number }[]) => {
    const rounds = shares.map((share) => ({ name: 'puts', build: 'abc123', runs: {}, ...share }));
    return markdown({ machine: {}, versions: {}, rounds });
  };
  const text = pageOf({ otherCpuShare: 0.4 }, { otherCpuShare: 0 }, { otherCpuShare: 0.02 });
  expect(text).toContain('| median 2 %, at most 40 % |');
  expect(pageOf({ otherCpuShare: 0 }, {})).toContain('| not recorded |');
});

test('the benchmark page leaves out a pair in which a slice has failed', () => {
  expect(page(READS, [FAILED, ...times(3, rate(10))], [rate(5), ...times(3, rate(10))])).toContain('| 1.00x |');
  expect(page(RENEWALS, [FAILED], [rate(5)])).toContain('| no result |');
});

test("the benchmark page derives the ceiling from the time of the leader's main thread", () => {
  const run = { ...rate(1), figures: { mainMicros: 20, leaderMicros: 30 } };
  expect(page(READS, [run], [run])).toContain(`| ${READS} | 20 µs | 50,000 /s |`);
});

test("a slice pays for its store's background work with time, CPU time and bytes", () => {
  const slice = { ...rate(1000), cpuMicros: 100, figures: { diskBytes: 10 } };
  expect(withBackground(slice, { ms: 250, cpuMicros: 500_000, diskBytes: 5000 })).toMatchObject({
    perSecond: 800,
    cpuMicros: 600,
    figures: { diskBytes: 15 },
  });
});

test('the benchmark compares its subject with other builds, with other flags and with etcd', () => {
  const sides = (line: string) => sidesOf(parseOptions(line.split(' '), {}) as Parameters<typeof sidesOf>[0]);
  expect(sides('--subject etcd --etcd etcd').map(({ kind }) => kind)).toEqual(['etcd', 'etcd']);
  expect(sides('--older a --other-flags=--x=1,--y')).toMatchObject([
    { label: 'keel' },
    { label: 'older keel', program: expect.stringMatching(/a.dist.cli.keel\.js$/) },
    { kind: 'keel', flags: ['--x=1', '--y'] },
  ]);
});

test('--json has the median of each system in `figures`, beside its `runs`', () => {
  const runs = { keel: [3000, 1500, 2000].map(rate), etcd: [] };
  const report = { machine: {}, versions: { keel: '1.2.3' }, rounds: [{ name: 'puts', build: '', runs }] };
  const { rounds, systems } = JSON.parse(JSON.stringify(withFigures(report)));
  expect(rounds[0].figures).toEqual({ keel: expect.objectContaining({ perSecond: 2000 }) });
  expect(rounds[0].runs.keel).toHaveLength(3);
  expect(systems).toEqual([{ label: 'keel', version: '1.2.3' }]);
});
