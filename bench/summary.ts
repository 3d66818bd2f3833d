import type { Figures } from './figures.js';
import type { Report } from './report.js';

/** One line of what is to be reached, as a ratio to the real peer in the same run. */
interface Bar {
  work: string;
  /** Ours and what it is compared with. Default: keel, etcd. */
  systems?: readonly [own: string, peer: string];
  /** Of the round that tells. */
  round: RegExp;
  of: 'rate' | 'cpu' | 'p99' | 'amount';
  /** `least`: the ratio is to be at least this; `most`: at most. */
  bound: 'least' | 'most';
  limit: number;
  aim?: number;
}

const STORES = ['keel', 'etcd'] as const;
const API_SERVERS = ['keel kube', 'kube-apiserver on etcd'] as const;

const BARS: readonly Bar[] = [
  {
    work: 'puts/s, 50 x 20, to the leader',
    round: /^put, leader, 50 x 20$/,
    of: 'rate',
    bound: 'least',
    limit: 1.5,
    aim: 2,
  },
  {
    work: 'puts/s, etcdctl check perf --load xl',
    round: /^etcdctl check perf/,
    of: 'rate',
    bound: 'least',
    limit: 1.3,
    aim: 1.6,
  },
  { work: 'CPU per put over the three members', round: /^put, leader, 50 x 20$/, of: 'cpu', bound: 'most', limit: 0.6 },
  {
    work: 'linearizable ranges/s of one key, leader',
    round: /^range, linearizable, leader, 50 x 20$/,
    of: 'rate',
    bound: 'least',
    limit: 2,
    aim: 3,
  },
  {
    work: 'serializable ranges/s of one key',
    round: /^range, serializable, leader, 50 x 20$/,
    of: 'rate',
    bound: 'least',
    limit: 2,
    aim: 3,
  },
  { work: 'ranges of 1,000 keys per s', round: /^range of 1,000 keys/, of: 'rate', bound: 'least', limit: 1, aim: 2 },
  {
    work: 'one put at a time, one client',
    round: /^matrix: put, leader, 1 x 1$/,
    of: 'rate',
    bound: 'least',
    limit: 1.3,
  },
  { work: 'put p99 at 1,000 puts/s', round: /^put, 1,000 per s$/, of: 'p99', bound: 'most', limit: 0.8, aim: 0.4 },
  { work: 'put p99 at 2,000 puts/s', round: /^put, 2,000 per s$/, of: 'p99', bound: 'most', limit: 0.8, aim: 0.4 },
  {
    work: 'watch events/s, 1 writer, 1,000 watchers',
    round: /^watch, 1 writer, 1,000 watchers/,
    of: 'rate',
    bound: 'least',
    limit: 2,
  },
  { work: 'fill of 1 M keys', round: /^fill of 1,000,000/, of: 'rate', bound: 'least', limit: 1 },
  {
    work: 'memory per member after it',
    round: /^memory per member after the fill$/,
    of: 'amount',
    bound: 'most',
    limit: 0.6,
  },
  { work: 'restart with 1 M keys to healthy', round: /^restart with 1,000,000/, of: 'amount', bound: 'most', limit: 1 },
  {
    work: 'restart with 5 M keys to healthy',
    round: /^restart with 5,000,000/,
    of: 'amount',
    bound: 'most',
    limit: 0.3,
    aim: 0.1,
  },
  { work: 'CPU of an idle cluster', round: /^idle$/, of: 'cpu', bound: 'most', limit: 1 },
  { work: 'memory of an idle, small cluster after load', round: /^idle$/, of: 'amount', bound: 'most', limit: 1 },
  {
    work: 'CPU of an idle cluster that was never used',
    round: /^idle, never used$/,
    of: 'cpu',
    bound: 'most',
    limit: 1,
  },
  {
    work: 'memory of an idle cluster that was never used',
    round: /^idle, never used$/,
    of: 'amount',
    bound: 'most',
    limit: 1,
  },
  {
    work: 'kill -9 of the leader to the next acknowledged put',
    round: /^kill -9 of the leader/,
    of: 'amount',
    bound: 'most',
    limit: 1,
    aim: 0.2,
  },
  kube('ConfigMaps created, 50 at once', /^create a ConfigMap.*50 at once$/, 'rate', 1, 1.5),
  kube('Pods created, 50 at once', /^create [\d,]+ Pods/, 'rate', 1, 1.5),
  kube('lists of 5,000 Pods, JSON, by quorum', /^list 5,000 Pods, JSON$/, 'rate', 2, 5),
  kube('lists of 5,000 Pods, JSON, from cache', /^list 5,000 Pods, JSON, resourceVersion=0$/, 'rate', 2, 5),
  kube('lists of 5,000 Pods, Table', /^list 5,000 Pods, Table$/, 'rate', 1.5),
  kube('lists of 50 Pods by label', /^list 50 of/, 'rate', 1.5),
  kube('pages of 500 Pods', /^list 500 Pods/, 'rate', 1.5),
  { ...kube('watch events to 200 watchers, p99', /^watch, 20 writes/, 'p99', 1), bound: 'most' },
  { ...kube('memory of API server and store', /^memory of server and store/, 'amount', 0.5), bound: 'most' },
];

function kube(work: string, round: RegExp, of: Bar['of'], limit: number, aim?: number): Bar {
  const bar: Bar = { work, systems: API_SERVERS, round, of, bound: 'least', limit };
  return aim === undefined ? bar : { ...bar, aim };
}

export interface BarLine {
  work: string;
  bar: string;
  ratio: number;
  lessIsBetter: boolean;
  verdict: 'reached' | 'aim reached' | 'MISSED';
}

/** Each line of the bar that these runs measured beside a real peer. */
export function barLines(reports: readonly Report[]): BarLine[] {
  return BARS.flatMap(({ work, systems = STORES, round, of, bound, limit, aim }): BarLine[] => {
    const figures = reports.flatMap(({ rounds }) => rounds).find(({ name }) => round.test(name))?.figures;
    const [a, b] = systems.map((label) => pick(figures?.[label], of)) as [number | null, number | null];
    if (a === null || b === null) return [];
    const words = bound === 'least' ? 'at least' : 'at most';
    const bar = `${words} ${limit}x${aim === undefined ? '' : `, aim ${aim}x`}`;
    const ratio = a / b;
    const reaches = (to: number) => (bound === 'least' ? ratio >= to : ratio <= to);
    const verdict = !reaches(limit) ? 'MISSED' : aim !== undefined && reaches(aim) ? 'aim reached' : 'reached';
    return [{ work, bar, ratio, lessIsBetter: bound === 'most', verdict }];
  });
}

function pick(figures: Figures | undefined, of: Bar['of']): number | null {
  if (figures === undefined) return null;
  const value = {
    rate: figures.perSecond,
    cpu: figures.cpuMicros,
    p99: figures.latency?.p99,
    amount: figures.amount?.value,
  }[of];
  return value !== undefined && value > 0 ? value : null;
}
