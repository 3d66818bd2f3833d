import type { Metrics } from './metrics.js';

type Metric = 'rate' | 'cpu' | 'p99' | 'amount';

/** A headline round: its label, the pattern of its name and the metric that is compared. */
type Headline = readonly [work: string, round: RegExp, metric: Metric];

const STORE: readonly Headline[] = [
  ['puts of 256 bytes, 1,000 in flight', /^put, leader, 50 x 20$/, 'rate'],
  ['CPU of three members for such a put', /^put, leader, 50 x 20$/, 'cpu'],
  ['puts of etcdctl check perf --load xl', /^etcdctl check perf/, 'rate'],
  ['puts, one at a time', /^matrix: put, leader, 1 x 1$/, 'rate'],
  ['linearizable reads of one key', /^range, linearizable, leader, 50 x 20$/, 'rate'],
  ['serializable reads of one key', /^range, serializable, leader, 50 x 20$/, 'rate'],
  ['ranges of 1,000 keys', /^range of 1,000 keys/, 'rate'],
  ['latency of 1,000 puts a second, p99', /^put, 1,000 per s$/, 'p99'],
  ['latency of 2,000 puts a second, p99', /^put, 2,000 per s$/, 'p99'],
  ['watch events for 1,000 watchers', /^watch, 1 writer, 1,000 watchers/, 'rate'],
  ['keys written while filling to a million', /^fill of 1,000,000/, 'rate'],
  ['memory of a member after the fill', /^memory per member after the fill$/, 'amount'],
  ['restart with a million keys', /^restart with 1,000,000/, 'amount'],
  ['restart with five million keys', /^restart with 5,000,000/, 'amount'],
  ['CPU for a second of idling after load', /^idle$/, 'cpu'],
  ['memory of an idle member after load', /^idle$/, 'amount'],
  ['CPU for a second of idling, never used', /^idle, never used$/, 'cpu'],
  ['memory of a member that was never used', /^idle, never used$/, 'amount'],
  ['next put after kill -9 of the leader', /^kill -9 of the leader/, 'amount'],
];

const KUBE: readonly Headline[] = [
  ['ConfigMaps created, 50 at once', /^create a ConfigMap.*50 at once$/, 'rate'],
  ['Pods created, 50 at once', /^create [\d,]+ Pods/, 'rate'],
  ['lists of 5,000 Pods', /^list 5,000 Pods, JSON$/, 'rate'],
  ['lists of 5,000 Pods from the cache', /^list 5,000 Pods, JSON, resourceVersion=0$/, 'rate'],
  ['lists of 5,000 Pods as a Table', /^list 5,000 Pods, Table$/, 'rate'],
  ['lists of 50 Pods by label', /^list 50 of/, 'rate'],
  ['pages of 500 Pods', /^list 500 Pods/, 'rate'],
  ['latency of an event to 200 watchers, p99', /^watch, 20 writes/, 'p99'],
  ['memory of API server and store', /^memory of server and store/, 'amount'],
];

export interface SummaryLine {
  work: string;
  own: string;
  peer: string;
  /** Keel's value divided by the peer's. */
  ratio: number;
  /** Above 1 where Keel is better, whether more or less is better. */
  lead: number;
}

type Rounds = readonly { name: string; metrics: Record<string, Metrics> }[];

/** Compares Keel with its real peer in each headline round that both have run. */
export function summary(rounds: Rounds): SummaryLine[] {
  return [...compare(rounds, STORE, 'keel', 'etcd'), ...compare(rounds, KUBE, 'keel kube', 'kube-apiserver on etcd')];
}

function compare(rounds: Rounds, headlines: readonly Headline[], ours: string, theirs: string): SummaryLine[] {
  return headlines.flatMap(([work, round, metric]) => {
    const bySystem = rounds.find(({ name }) => round.test(name))?.metrics;
    const [own, peer] = [pick(bySystem?.[ours], metric), pick(bySystem?.[theirs], metric)];
    if (own === null || peer === null) return [];
    const ratio = own.value / peer.value;
    return [{ work, own: own.text, peer: peer.text, ratio, lead: metric === 'rate' ? ratio : 1 / ratio }];
  });
}

function pick(metrics: Metrics | undefined, metric: Metric): { value: number; text: string } | null {
  const [value = 0, unit] = {
    rate: [metrics?.perSecond, '/s'] as const,
    cpu: [metrics?.cpuMicros, 'µs'] as const,
    p99: [metrics?.latency?.p99, 'ms'] as const,
    amount: [metrics?.amount?.value, metrics?.amount?.unit] as const,
  }[metric];
  const number = value.toLocaleString('en', { maximumFractionDigits: value < 20 ? 1 : 0 });
  return value > 0 ? { value, text: `${number} ${unit}` } : null;
}

/** Differences below this factor count as noise. */
const NOISE = 1.15;

/** The summary as a table with its head. */
export function summaryRows(rounds: Rounds): string[][] {
  const verdict = (lead: number) => (lead >= NOISE ? 'better' : lead <= 1 / NOISE ? 'WORSE' : 'even');
  const rows = summary(rounds).map(({ work, own, peer, ratio, lead }) => [
    work,
    own,
    peer,
    `${ratio.toFixed(2)}x`,
    verdict(lead),
  ]);
  return [['work', 'Keel', 'peer', 'ratio', ''], ...rows];
}
