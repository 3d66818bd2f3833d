import type { Comparison, Figure } from '../src/tools/bench/method/statistics.js';
import { compare, intervalText } from '../src/tools/bench/method/statistics.js';
import * as figures from './figures.js';
import { latency, memory, pairsWithResults, perOperation } from './figures.js';
import type { Metrics, RoundReport, Row } from './metrics.js';

interface Quantity {
  readonly figure: Figure<Metrics>;
  readonly unit: string;
  /** The load takes all the CPU time that it gets, so the generator's share of it is shown. */
  readonly saturates?: boolean;
}

const RATE: Quantity = { figure: figures.RATE, unit: '/s', saturates: true };
/** The rate of one client, which waits most of the time. */
const SERIAL_RATE: Quantity = { figure: figures.RATE, unit: '/s' };
const MEDIAN: Quantity = { figure: latency(0.5), unit: 'ms' };
const OTHERS_MEDIAN: Quantity = { figure: latency(0.5, 'others'), unit: 'ms' };
const P99: Quantity = { figure: latency(0.99), unit: 'ms' };
const EVENT_P99: Quantity = { figure: latency(0.99, 'events'), unit: 'ms' };
const CPU: Quantity = { figure: figures.CPU, unit: 'µs' };
const TIME: Quantity = { figure: figures.TIME, unit: 'ms' };
const MEMORY: Quantity = { figure: figures.MEMORY, unit: 'MiB' };
const ANONYMOUS: Quantity = { figure: memory((run) => run.figures?.anonymousMiB), unit: 'MiB' };
const PEAK: Quantity = { figure: memory((run) => run.figures?.peakMiB), unit: 'MiB' };
const DISK: Quantity = { figure: perOperation((run) => run.figures?.diskBytes), unit: 'bytes' };
const SYNCS: Quantity = { figure: perOperation((run) => run.figures?.syncs), unit: 'syncs' };
const STORE_CPU: Quantity = { figure: perOperation((run) => run.figures?.storeMicros), unit: 'µs' };
const STORE_MEMORY: Quantity = { figure: memory((run) => run.figures?.storeMiB), unit: 'MiB' };
const GENERATOR_SHARE = perOperation((run) => run.generatorShare);

export const KUBERNETES = 'the traffic of Kubernetes';
export const ORDINARY = {
  slow: 'an ordinary cluster, 40 writes per second',
  cold: 'an ordinary cluster in its first minute',
  busy: 'an ordinary cluster, 300 writes per second',
  crowded: 'an ordinary cluster beside four busy loops',
};
export const SLOW_DISK = {
  leader: "the leader's syncs take 50 ms longer",
  follower: "a follower's syncs take 50 ms longer",
  tenth: 'every tenth sync of the leader takes 80 ms longer',
};
export const CONNECTION = 'a new connection with a client certificate for each range';
export const SUSTAINED = 'the highest rate of puts for two minutes';
export const LIGHT = '1,000 puts per second of 3 KB';

/** The published table. A row is named as its round, unless it says otherwise. */
const ROWS: readonly (readonly [round: string, quantity: Quantity, work?: string])[] = [
  [ORDINARY.slow, CPU, '40 writes per second: CPU of three members per write'],
  [ORDINARY.cold, CPU, '40 writes per second: CPU per write in the first minute'],
  [ORDINARY.slow, DISK, '40 writes per second: written to three disks per write'],
  [ORDINARY.slow, SYNCS, '40 writes per second: syncs of three members per write'],
  [ORDINARY.slow, MEDIAN, '40 writes per second: median write latency'],
  [ORDINARY.slow, P99, '40 writes per second: p99 write latency'],
  [ORDINARY.busy, CPU, '300 writes per second: CPU of three members per write'],
  [ORDINARY.busy, DISK, '300 writes per second: written to three disks per write'],
  [ORDINARY.busy, SYNCS, '300 writes per second: syncs of three members per write'],
  [ORDINARY.crowded, MEDIAN, 'busy machine, 30 writes per second: median write latency'],
  [ORDINARY.crowded, P99, 'busy machine, 30 writes per second: p99 write latency'],
  [ORDINARY.crowded, CPU, 'busy machine, 30 writes per second: CPU of three members per write'],
  [ORDINARY.crowded, ANONYMOUS, 'busy machine, 30 writes per second: anonymous memory of the largest member'],
  [SLOW_DISK.leader, MEDIAN, 'slow disk at the leader: median put latency there'],
  [SLOW_DISK.leader, OTHERS_MEDIAN, 'slow disk at the leader: median put latency at the other members'],
  [SLOW_DISK.follower, MEDIAN, 'slow disk at a follower: median put latency there'],
  [SLOW_DISK.tenth, P99, 'every tenth sync of the leader is slow: p99 put latency there'],
  [KUBERNETES, RATE, 'Kubernetes: guarded writes, with watches'],
  [KUBERNETES, CPU, 'Kubernetes: CPU of three members per write'],
  [KUBERNETES, P99, 'Kubernetes: p99 write latency'],
  [KUBERNETES, EVENT_P99, 'Kubernetes: p99 event latency'],
  [KUBERNETES, ANONYMOUS, 'Kubernetes: anonymous memory of the largest member'],
  [LIGHT, CPU, 'light load: CPU of three members per put'],
  [LIGHT, P99, 'light load: p99 put latency'],
  [LIGHT, ANONYMOUS, "light load: the leader's anonymous memory"],
  ['one member in a container of 256 MiB', MEMORY, 'anonymous memory in a container of 256 MiB'],
  ['puts of 256 B, 1 client', SERIAL_RATE, 'puts of 256 B, one at a time'],
  ['puts of 256 B, 1,000 clients', RATE],
  ['puts of 4 KiB, 200 clients', RATE],
  ['puts of 16 KiB, 100 clients', RATE],
  ['puts of 64 KiB, 32 clients', RATE],
  ['puts of 1 MiB, 8 clients', RATE],
  ['puts of 256 B with TLS, 1,000 clients', RATE],
  ['puts of 256 B, 5 ms per sync, 1,000 clients', RATE],
  ['puts of 256 B, 5 ms per sync, 1 client', SERIAL_RATE, 'puts of 256 B, 5 ms per sync, one at a time'],
  ['STM transactions, 100 clients', RATE],
  ['lease renewals, 200 clients', RATE],
  ['linearizable reads, 1,000 clients', RATE],
  ['puts of 256 B, 1,000 clients', CPU, 'CPU of three members per put of 256 B'],
  [CONNECTION, CPU, 'CPU for a new TLS connection with a client certificate'],
  ['puts of 256 B, 1,000 clients', PEAK, "the leader's peak memory, puts of 256 B"],
  ['puts of 4 KiB, 200 clients', PEAK, "the leader's peak memory, puts of 4 KiB"],
  ['puts of 16 KiB, 100 clients', DISK, 'written to three disks per put of 16 KiB'],
  ['CPU to save 300 MB', TIME],
  ['CPU to restore 300 MB', TIME],
  ['CPU from a snapshot file to a serving member, 200 MB', TIME],
  ['CPU for a new member, 300 MB', TIME],
  ['CPU for a watcher that reads 300 MB late', TIME],
  ['CPU for one range of 1,000,000 keys', TIME],
  ['time to revoke a lease with 30,000 keys', TIME],
  ['create 5,000 Pods, 50 at once', STORE_CPU, "under kube-apiserver: the store's CPU for a new Pod"],
  ['memory of server and store after it', STORE_MEMORY, "under kube-apiserver: the store's memory, 5,000 Pods"],
  ['put, leader, 50 x 20', RATE, 'h2load: puts of 256 B, 1,000 in flight'],
  ['matrix: put, leader, 1 x 1', SERIAL_RATE, 'h2load: puts of 256 B, one at a time'],
  ['range, linearizable, leader, 50 x 20', RATE, 'h2load: linearizable reads, 1,000 in flight'],
  ['range of 1,000 keys, leader, 10 x 2', RATE, 'h2load: the same range of 1,000 keys, 20 in flight'],
  ['watch, 1 writer, 1,000 watchers of one prefix', RATE, 'watch events for 1,000 watchers'],
  ['kill -9 of the leader to the next acknowledged put', TIME, 'pause in writes after the leader is killed'],
  ['idle, never used', CPU, 'CPU of three idle members per second'],
  ['idle, never used', MEMORY, 'memory of a member that was never used'],
];

/** The rows that people decide by, whether or not Keel wins them. The page begins with these, in this order. */
const MAIN_ROWS = [
  'puts of 256 B, 1,000 clients',
  'puts of 256 B, one at a time',
  'linearizable reads, 1,000 clients',
  'Kubernetes: guarded writes, with watches',
  'watch events for 1,000 watchers',
  'pause in writes after the leader is killed',
  'slow disk at the leader: median put latency there',
  '40 writes per second: median write latency',
  '40 writes per second: CPU of three members per write',
  'CPU of three members per put of 256 B',
  "the leader's peak memory, puts of 256 B",
  'memory of a member that was never used',
];

/** Whether a round gives one of the rows with which the page begins. */
export const isMainRound = ({ name }: RoundReport): boolean =>
  rowNamesOf(name).some((work) => MAIN_ROWS.includes(work));

/** @returns the names of the published rows that a round gives */
export const rowNamesOf = (round: string): string[] =>
  ROWS.filter(([name]) => name === round).map(([, , work = round]) => work);

/** Compares two systems in the published rows of a round, by the pairs of slices in which both have a result. */
export function rowsOf({ name, runs }: Pick<RoundReport, 'name' | 'runs'>, ours: string, theirs: string): Row[] {
  const [own, other] = [ours, theirs].map((label) => runs[`kube-apiserver on ${label}`] ?? runs[label]);
  if (!own || !other) return [];
  const pairs = pairsWithResults(own, other);
  return ROWS.filter(([round]) => round === name).map(([, { figure, unit, saturates }, work = name]) => {
    if (pairs.length === 0) return { work, unit, comparison: null };
    const generatorShares = [own, other].map((slices) => GENERATOR_SHARE.of(slices));
    return { work, unit, comparison: compare(pairs, figure), ...(saturates && { generatorShares }) };
  });
}

/** The rows that compare our system with another, in the order of the published table. */
export function summary(rounds: readonly RoundReport[], other: string): Row[] {
  const measured = rounds.flatMap(({ rows }) => rows?.[other] ?? []);
  return ROWS.flatMap(([round, , work = round]) => measured.find((row) => row.work === work) ?? []);
}

/** Divides the comparison with etcd among the tables of the page, so that each row is in one of them. */
export function sections(rounds: readonly RoundReport[]): Record<'main' | 'worse' | 'better' | 'others', Row[]> {
  const all = summary(rounds, 'etcd');
  const rest = all.filter(({ work }) => !MAIN_ROWS.includes(work));
  return {
    main: MAIN_ROWS.flatMap((work) => all.find((row) => row.work === work) ?? []),
    worse: rest.filter(({ comparison }) => comparison?.verdict === 'worse'),
    better: rest.filter(({ comparison }) => comparison?.verdict === 'better'),
    others: rest.filter(({ comparison }) => comparison?.verdict !== 'worse' && comparison?.verdict !== 'better'),
  };
}

/** Rows of the summary as a table with its head. */
export function summaryRows(shown: readonly Row[], ours: string, other: string): string[][] {
  const rows = shown.map(({ work, unit, comparison, generatorShares = [] }) => {
    const shares = generatorShares.map((share) => Math.round(100 * share));
    return [work, ...cellsOf(comparison, unit), shares.length > 0 ? `${shares.join(' and ')} %` : ''];
  });
  return [['work', ours, other, 'ratio', '95 % interval', 'verdict', "generator's CPU"], ...rows];
}

/** Rows of the summary that share their verdict, as a table with its head. */
export function shortRows(shown: readonly Row[], ours: string, other: string): string[][] {
  const rows = shown.map(({ work, unit, comparison }) => {
    const [own, theirs, ratio, interval] = cellsOf(comparison, unit);
    return [work, own!, theirs!, interval || ratio!];
  });
  return [['work', ours, other, 'ratio'], ...rows];
}

/** A figure without an interval, such as a percentile of too few calls, is not shown. */
function cellsOf(comparison: Comparison | null, unit: string): string[] {
  if (comparison === null) return ['', '', 'no result', '', ''];
  const { ours, theirs, ratio, interval, verdict } = comparison;
  if (interval === null) return ['', '', '', intervalText(comparison), ''];
  const word = verdict === 'worse' ? 'WORSE' : (verdict ?? '');
  return [
    `${number(ours)} ${unit}`,
    `${number(theirs)} ${unit}`,
    `${ratio.toFixed(2)}x`,
    intervalText(comparison),
    word,
  ];
}

/** The time of the leader's main thread for a call, and the rate at which that thread is full. With its head. */
export function ceilingRows(rounds: readonly RoundReport[]): string[][] {
  const rows = rounds.flatMap(({ name, runs }) => {
    const of = (label: string, figure: 'mainMicros' | 'leaderMicros'): number =>
      perOperation((run) => run.figures?.[figure]).of(runs[label] ?? []) || 0;
    const main = of('keel', 'mainMicros');
    // Paced rounds and those with one client are bound by latency, and those with a slow disk include the CPU time of strace: no ceiling.
    if (main === 0 || /1 client$|per sync|ordinary/.test(name)) return [];
    const leaders = ['keel', 'etcd'].map((label) => (label in runs ? `${number(of(label, 'leaderMicros'))} µs` : ''));
    return [[name, `${number(main)} µs`, `${number(Number((1e6 / main).toPrecision(2)))} /s`, ...leaders]];
  });
  return [['work', 'main thread', 'ceiling', "Keel's leader", "etcd's leader"], ...rows];
}

/** The rate that each store has held for two minutes. It comes from one search, and so has no interval. With its head. */
export function sustainedRows(rounds: readonly RoundReport[]): string[][] {
  const { runs = {} } = rounds.find(({ name }) => name === SUSTAINED) ?? {};
  const rows = Object.entries(runs).flatMap(([label, [run]]) => {
    const store = label === 'keel' ? 'Keel' : label;
    return run?.latency ? [[store, `${number(run.perSecond)} /s`, `${number(run.latency.p99)} ms`]] : [];
  });
  return [['store', 'rate', 'p99'], ...rows];
}

function number(value: number): string {
  return value.toLocaleString('en', { maximumFractionDigits: value < 10 ? 2 : value < 100 ? 1 : 0 });
}
