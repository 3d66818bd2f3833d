import type { Metrics, RoundReport } from './metrics.js';
import { median } from './metrics.js';

interface Figure {
  readonly of: (run: Metrics) => number | undefined;
  /** Default: that of the round's amount. */
  readonly unit?: string;
  /** Compared by the difference, not by the ratio. */
  readonly isDifference?: boolean;
  /** The load takes all the CPU time that it gets, so the generator's share of it is shown. */
  readonly saturates?: boolean;
}

const RATE: Figure = { of: (run) => run.perSecond, unit: '/s', saturates: true };
/** The rate of one client, which waits most of the time. */
const SERIAL_RATE: Figure = { of: RATE.of, unit: '/s' };
const P99: Figure = { of: (run) => run.latency?.p99, unit: 'ms' };
const EVENT_P99: Figure = { of: (run) => run.figures?.eventP99Ms, unit: 'ms' };
const ANONYMOUS: Figure = { of: (run) => run.figures?.anonymousMiB, unit: 'MiB', isDifference: true };
const CPU: Figure = { of: (run) => run.cpuMicros, unit: 'µs' };
const AMOUNT: Figure = { of: (run) => run.amount?.value };
const PEAK: Figure = { of: (run) => run.figures?.peakMiB, unit: 'MiB', isDifference: true };
const DISK: Figure = { of: (run) => run.figures?.diskBytes, unit: 'bytes' };
const SYNCS: Figure = { of: (run) => run.figures?.syncs, unit: 'syncs' };
const STORE_CPU: Figure = { of: (run) => run.figures?.storeMicros, unit: 'µs' };
const STORE_MEMORY: Figure = { of: (run) => run.figures?.storeMiB, unit: 'MiB' };

export const KUBERNETES = 'the traffic of Kubernetes';
export const ORDINARY = {
  slow: 'an ordinary cluster, 40 writes a second',
  cold: 'an ordinary cluster in its first minute',
  busy: 'an ordinary cluster, 300 writes a second',
};
const LIGHT = '1,000 puts a second of 3 KB';

/** The published table. A row is named as its round, unless it says otherwise. */
const ROWS: readonly (readonly [round: string, figure: Figure, work?: string])[] = [
  [ORDINARY.slow, CPU, '40 writes a second: CPU of three members for a write'],
  [ORDINARY.cold, CPU, '40 writes a second: the same in the first minute'],
  [ORDINARY.slow, DISK, '40 writes a second: written to three disks for a write'],
  [ORDINARY.slow, SYNCS, '40 writes a second: syncs of three members for a write'],
  [ORDINARY.slow, P99, '40 writes a second: 99th percentile of a write'],
  [ORDINARY.busy, CPU, '300 writes a second: CPU of three members for a write'],
  [ORDINARY.busy, DISK, '300 writes a second: written to three disks for a write'],
  [ORDINARY.busy, SYNCS, '300 writes a second: syncs of three members for a write'],
  [KUBERNETES, RATE, 'Kubernetes: guarded writes, with watches'],
  [KUBERNETES, CPU, 'Kubernetes: CPU of three members for a write'],
  [KUBERNETES, P99, 'Kubernetes: 99th percentile of a write'],
  [KUBERNETES, EVENT_P99, 'Kubernetes: 99th percentile of an event'],
  [KUBERNETES, ANONYMOUS, 'Kubernetes: anonymous memory of the largest member'],
  [LIGHT, CPU, 'light load: CPU of three members for a put'],
  [LIGHT, P99, 'light load: 99th percentile of latency'],
  [LIGHT, ANONYMOUS, "light load: the leader's anonymous memory"],
  [
    'one member in a container of 256 MiB',
    { ...AMOUNT, isDifference: true },
    'anonymous memory in a container of 256 MiB',
  ],
  ['puts of 256 B, 1 client', SERIAL_RATE, 'puts of 256 B, one at a time'],
  ['puts of 256 B, 1,000 clients', RATE],
  ['puts of 4 KiB, 200 clients', RATE],
  ['puts of 16 KiB, 100 clients', RATE],
  ['puts of 64 KiB, 32 clients', RATE],
  ['puts of 1 MiB, 8 clients', RATE],
  ['puts of 256 B with TLS, 1,000 clients', RATE],
  ['puts of 256 B, 5 ms a sync, 1,000 clients', RATE],
  ['puts of 256 B, 5 ms a sync, 1 client', SERIAL_RATE, 'puts of 256 B, 5 ms a sync, one at a time'],
  ['STM transactions, 100 clients', RATE],
  ['lease renewals, 200 clients', RATE],
  ['linearizable reads, 1,000 clients', RATE],
  ['puts of 256 B, 1,000 clients', CPU, 'CPU of three members for a put of 256 B'],
  ['puts of 256 B, 1,000 clients', PEAK, "the leader's peak memory, puts of 256 B"],
  ['puts of 4 KiB, 200 clients', PEAK, "the leader's peak memory, puts of 4 KiB"],
  ['puts of 16 KiB, 100 clients', DISK, 'written to disk for a byte put, at 16 KiB'],
  ['CPU to save 300 MB', AMOUNT],
  ['CPU to restore 300 MB', AMOUNT],
  ['CPU for a new member, 300 MB', AMOUNT],
  ['CPU for a watcher that reads 300 MB late', AMOUNT],
  ['CPU for one range of 1,000,000 keys', AMOUNT],
  ['time to revoke a lease with 30,000 keys', AMOUNT],
  ['create 5,000 Pods, 50 at once', STORE_CPU, "under kube-apiserver: the store's CPU for a new Pod"],
  ['memory of server and store after it', STORE_MEMORY, "under kube-apiserver: the store's memory, 5,000 Pods"],
  ['put, leader, 50 x 20', RATE, 'h2load: puts of 256 B, 1,000 in flight'],
  ['matrix: put, leader, 1 x 1', SERIAL_RATE, 'h2load: puts of 256 B, one at a time'],
  ['range, linearizable, leader, 50 x 20', RATE, 'h2load: linearizable reads, 1,000 in flight'],
  ['range of 1,000 keys, leader, 10 x 2', RATE, 'h2load: the same range of 1,000 keys, 20 in flight'],
  ['watch, 1 writer, 1,000 watchers of one prefix', RATE, 'watch events for 1,000 watchers'],
  ['kill -9 of the leader to the next acknowledged put', AMOUNT, 'next put after kill -9 of the leader'],
  ['idle, never used', CPU, 'CPU of three members for a second of idling'],
  ['idle, never used', AMOUNT, 'memory of a member that was never used'],
];

export const isPublished = (name: string): boolean => ROWS.some(([round]) => round === name);

export interface SummaryLine {
  /** Work, Keel, etcd, comparison, its span. */
  cells: string[];
  /** The load generator's share of the CPU time with each system; empty unless the load saturates the machine. */
  shares: string;
  /** Above 1 where Keel is better, whether more or less is better. */
  lead: number;
}

/** Compares the subject with etcd or the older Keel in each published round, by the repetitions in which both have a result. */
export function summary(rounds: readonly RoundReport[], other: 'etcd' | 'older keel' = 'etcd'): SummaryLine[] {
  return ROWS.flatMap(([round, figure, work = round]) => {
    const runs = rounds.find(({ name }) => name === round)?.runs ?? {};
    const ours = runs['kube-apiserver on keel'] ?? runs.keel ?? runs['etcd (2)'];
    const theirs = runs[`kube-apiserver on ${other}`] ?? runs[other];
    if (!ours || !theirs) return [];
    const value = (run: Metrics | undefined): number => (run?.failed === 0 && figure.of(run)) || 0;
    const pairs = ours.map((run, i) => [value(run), value(theirs[i])] as const).filter(([a, b]) => a > 0 && b > 0);
    if (pairs.length === 0) return [{ cells: [work, '', '', 'no result', ''], shares: '', lead: 1 }];
    const [own, peer] = [median(pairs.map(([a]) => a)), median(pairs.map(([, b]) => b))];
    const unit = figure.unit ?? ours.find(({ amount }) => amount)?.amount?.unit;
    const compare = (a: number, b: number): number => (figure.isDifference ? a - b : a / b);
    const text = (n: number): string => (figure.isDifference ? `${n < 0 ? '' : '+'}${n.toFixed(0)}` : n.toFixed(2));
    const each = pairs.map(([a, b]) => compare(a, b));
    const lost = pairs.length < ours.length ? ` (${pairs.length} of ${ours.length} runs)` : '';
    const cells = [
      work,
      `${number(own)} ${unit}`,
      `${number(peer)} ${unit}`,
      text(compare(own, peer)) + (figure.isDifference ? ` ${unit}` : 'x'),
      `${text(Math.min(...each))} to ${text(Math.max(...each))}${lost}`,
    ];
    const shares = [ours, theirs].map((all) =>
      Math.round(100 * median(all.flatMap((run) => run.generatorShare ?? []))),
    );
    const hasShares = figure.saturates && shares[0]! > 0;
    return [
      { cells, shares: hasShares ? `${shares.join(' and ')} %` : '', lead: unit === '/s' ? own / peer : peer / own },
    ];
  });
}

/** Differences below this factor count as noise. */
const NOISE = 1.15;

/** The summary as a table with its head. */
export function summaryRows(rounds: readonly RoundReport[]): string[][] {
  const verdict = (lead: number) => (lead >= NOISE ? 'better' : lead <= 1 / NOISE ? 'WORSE' : 'even');
  const rows = summary(rounds).map(({ cells, shares, lead }) => [
    ...cells,
    cells[1] === '' ? '' : verdict(lead),
    shares,
  ]);
  return [['work', 'Keel', 'etcd', 'to etcd', 'span', 'verdict', "generator's CPU"], ...rows];
}

/** The comparison with the release that `--older` names, with its head. A loss of more than a tenth is marked. */
export function olderRows(rounds: readonly RoundReport[]): string[][] {
  const rows = summary(rounds, 'older keel').map(({ cells, lead }) => [...cells, lead < 1 / 1.1 ? 'WORSE' : '']);
  return [['work', 'Keel', 'older Keel', 'to older', 'span', ''], ...rows];
}

/** The time of the leader's main thread for a call, and the rate at which that thread is full. With its head. */
export function ceilingRows(rounds: readonly RoundReport[]): string[][] {
  const rows = rounds.flatMap(({ name, runs }) => {
    const of = (label: string, figure: 'mainMicros' | 'leaderMicros'): number =>
      median((runs[label] ?? []).flatMap(({ figures }) => figures?.[figure] ?? []));
    const main = of('keel', 'mainMicros');
    // Paced rounds and those with one client are bound by latency, and those with a slow disk include the CPU time of strace: no ceiling.
    if (main === 0 || /1 client$|a sync|ordinary/.test(name)) return [];
    const leaders = ['keel', 'etcd'].map((label) => (label in runs ? `${number(of(label, 'leaderMicros'))} µs` : ''));
    return [[name, `${number(main)} µs`, `${number(Number((1e6 / main).toPrecision(2)))} /s`, ...leaders]];
  });
  return [['work', 'main thread', 'ceiling', "all threads of Keel's leader", "of etcd's"], ...rows];
}

function number(value: number): string {
  return value.toLocaleString('en', { maximumFractionDigits: value < 10 ? 2 : value < 100 ? 1 : 0 });
}
