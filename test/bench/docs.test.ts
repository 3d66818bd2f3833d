import { expect, test } from 'vitest';
import { markdown } from '../../bench/docs.js';
import type { Metrics } from '../../bench/metrics.js';
import { amountOf, FAILED } from '../../bench/metrics.js';
import { withFigures } from '../../bench/report.js';
import { olderRows } from '../../bench/summary.js';

const rate = (perSecond: number): Metrics => ({ ...FAILED, failed: 0, note: '', perSecond });

function page(name: string, keel: Metrics[], etcd: Metrics[]): string {
  return markdown({ machine: {}, versions: {}, rounds: [{ name, build: 'abc123', runs: { keel, etcd } }] });
}

test('the benchmark page names its build, and shows medians with the span of the pairs of runs', () => {
  const text = page('lease renewals, 200 clients', [3000, 2000, 1500].map(rate), [1000, 800, 1000].map(rate));
  expect(text).toContain('| abc123 |');
  expect(text).toContain('| lease renewals, 200 clients | 2,000 /s | 1,000 /s | 2.00x | 1.50 to 3.00 | better |');
});

test("the benchmark page shows the generator's share of the CPU only where the load saturates the machine", () => {
  const runs = (generatorShare: number) => [{ ...rate(10), generatorShare }];
  expect(page('lease renewals, 200 clients', runs(0.6), runs(0.35))).toContain('| even | 60 and 35 % |');
  expect(page('puts of 256 B, 1 client', runs(0.6), runs(0.35))).toContain('| even |  |');
});

test('the benchmark page begins with the traffic of Kubernetes once that has been measured', () => {
  const run = (n: number): Metrics => ({
    ...rate(1000 / n),
    cpuMicros: 200 * n,
    latency: { p50: 1, p99: 30 * n, p999: 99, max: 99 },
    figures: { eventP99Ms: 40 * n, anonymousMiB: 100 * n },
  });
  const round = (name: string) => ({ name, build: '', runs: { keel: [run(1)], etcd: [run(2)] } });
  const light = round('1,000 puts a second of 3 KB');
  expect(markdown({ machine: {}, versions: {}, rounds: [light] })).not.toContain('Kubernetes');
  const text = markdown({ machine: {}, versions: {}, rounds: [light, round('the traffic of Kubernetes')] });
  const rows = text.split('\n').filter((line) => line.startsWith('| '));
  expect(rows.slice(1, 6).map((row) => row.slice(2).split(' | ').slice(0, 3))).toEqual([
    ['Kubernetes: guarded writes, with watches', '1,000 /s', '500 /s'],
    ['Kubernetes: CPU of three members for a write', '200 µs', '400 µs'],
    ['Kubernetes: 99th percentile of a write', '30 ms', '60 ms'],
    ['Kubernetes: 99th percentile of an event', '40 ms', '80 ms'],
    ['Kubernetes: anonymous memory of the largest member', '100 MiB', '200 MiB'],
  ]);
  expect(text).toContain('- **Kubernetes** is `keel bench --work kubernetes`');
});

test('the comparison with an older Keel marks a loss of more than a tenth', () => {
  const verdict = (perSecond: number) => {
    const runs = { 'older keel': [rate(100)], keel: [rate(perSecond)], etcd: [rate(1)] };
    return olderRows([{ name: 'puts of 256 B, 1 client', build: '', runs }])[1]!.slice(3);
  };
  expect(verdict(95)).toEqual(['0.95x', '0.95 to 0.95', '']);
  expect(verdict(85)).toEqual(['0.85x', '0.85 to 0.85', 'WORSE']);
});

test('the benchmark page shows a loss where less is better', () => {
  const text = page('CPU to save 300 MB', [amountOf(200, 'ms', '')], [amountOf(100, 'ms', '')]);
  expect(text).toContain('| CPU to save 300 MB | 200 ms | 100 ms | 2.00x | 2.00 to 2.00 | WORSE |');
});

test('the benchmark page leaves a failed run out of the median, and says so', () => {
  const name = 'lease renewals, 200 clients';
  expect(page(name, [FAILED, rate(10)], [rate(5), rate(10)])).toContain(
    '| 1.00x | 1.00 to 1.00 (1 of 2 runs) | even |',
  );
  expect(page(name, [FAILED], [rate(5)])).toContain('| no result |');
});

test("the benchmark page derives the ceiling from the time of the leader's main thread", () => {
  const run = { ...rate(1), figures: { mainMicros: 20, leaderMicros: 30 } };
  expect(page('puts', [run], [run])).toContain('| puts | 20 µs | 50,000 /s | 30 µs | 30 µs |');
});

test('--json has the median of each system in `figures`, beside its `runs`', () => {
  const runs = { keel: [3000, 1500, 2000].map(rate), etcd: [] };
  const report = { machine: {}, versions: { keel: '1.2.3' }, rounds: [{ name: 'puts', build: '', runs }] };
  const { rounds, systems } = JSON.parse(JSON.stringify(withFigures(report)));
  expect(rounds[0].figures).toEqual({ keel: expect.objectContaining({ perSecond: 2000 }) });
  expect(rounds[0].runs.keel).toHaveLength(3);
  expect(systems).toEqual([{ label: 'keel', version: '1.2.3' }]);
});
