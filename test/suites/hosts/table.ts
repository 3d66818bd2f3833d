import type { Round } from './trial.js';

/** All rounds of one fault. `etcd` is empty if no etcd was run for comparison. */
export interface Row {
  readonly name: string;
  readonly title: string;
  readonly elects: boolean;
  readonly keel: Round[];
  readonly etcd: Round[];
}

export interface Verdict {
  readonly problems: string[];
  /** Metrics that are worse than etcd's, but within the noise or without harm. */
  readonly doubts: string[];
}

const RATIO_MAX = 1.2;
const THAN_ETCD = "times etcd's";
/** Resolutions. A pause is seen by writes 20 ms apart on cores shared with the members; a restart alone varies as much. */
const PAUSE_NOISE_MS = 100;
const LEVEL_NOISE_MS = 500;
/**
 * Two standard errors of the difference of two medians, for one round. The first of two election timeouts, each drawn
 * from 1 to 2 s, has a standard deviation of 240 ms.
 */
const ELECTION_NOISE_MS = 850;

export function median(values: readonly number[]): number {
  const sorted = [...values].sort((a, b) => a - b);
  return (sorted[(sorted.length - 1) >> 1]! + sorted[sorted.length >> 1]!) / 2;
}

type Field = keyof Round;
const values = (rounds: Round[], field: Field): number[] => rounds.flatMap((round) => round[field] ?? []);
const sum = (rounds: Round[], field: Field): number => values(rounds, field).reduce((a, b) => a + b, 0);
const most = (rounds: Round[], field: Field): number => Math.max(0, ...values(rounds, field));
const seconds = (ms: number): string =>
  Number.isNaN(ms) ? '-' : Number.isFinite(ms) ? (ms / 1000).toFixed(2) : 'never';

export function judge({ name, elects, keel, etcd }: Row): Verdict {
  const verdict: Verdict = { problems: [], doubts: [] };
  const electionMs = elects ? ELECTION_NOISE_MS / Math.sqrt(keel.length) : 0;
  for (const [field, label, noiseMs] of [
    ['pauseMs', 'pause', Math.max(PAUSE_NOISE_MS, electionMs)],
    ['levelMs', 'level', Math.max(LEVEL_NOISE_MS, electionMs)],
    ['readMs', 'read', PAUSE_NOISE_MS],
  ] as const) {
    const [ours, theirs] = [median(values(keel, field)), median(values(etcd, field))];
    if (most(keel, field) === Number.POSITIVE_INFINITY) verdict.problems.push(`${label}: gave up waiting`);
    else if (ours > RATIO_MAX * theirs) {
      const text = `${label} ${seconds(ours)} s, ${(ours / theirs).toFixed(1)} ${THAN_ETCD}`;
      if (ours - theirs > noiseMs) verdict.problems.push(text);
      else verdict.doubts.push(`${text}, within the noise of ${seconds(noiseMs)} s`);
    }
  }
  // An election alone fails renewals, in numbers as random as its length.
  if (!elects && etcd.length > 0 && sum(keel, 'failedRenewals') > RATIO_MAX * sum(etcd, 'failedRenewals')) {
    verdict.doubts.push('more failed renewals');
  }
  if (sum(keel, 'writesLost') > 0) verdict.problems.push(`${sum(keel, 'writesLost')} acknowledged writes lost`);
  if (sum(keel, 'leasesLost') > sum(etcd, 'leasesLost')) verdict.problems.push('leases lost');
  if (sum(keel, 'failedCalls') > 0) verdict.problems.push('calls failed');
  if (sum(keel, 'silentWatches') > 0) verdict.problems.push('watches went silent');
  if (name === 'join' && most(keel, 'snapshots') > 1) verdict.problems.push('more than one snapshot');
  if (sum(keel, 'badLeaders') > 0) verdict.problems.push('no hand-over');
  return verdict;
}

/**
 * One round can be slower than etcd's by chance, as when a link returns just after Keel's dial and just before etcd's.
 * More rounds may decide such a row, but never one that has any other problem.
 */
export function isOnlySlower(row: Row): boolean {
  const { problems } = judge(row);
  return problems.length > 0 && problems.every((problem) => problem.endsWith(THAN_ETCD));
}

export function table(rows: readonly Row[]): string {
  const head = ['fault', 'rounds', 'pause of writes, s', 'level after, s', 'failed renewals', 'leases lost'];
  const lines = [[...head, 'writes lost', 'also', 'verdict'], Array(head.length + 3).fill('---'), ...rows.map(cells)];
  return lines.map((line) => `| ${line.join(' | ')} |`).join('\n');
}

function cells(row: Row): string[] {
  const { name, title, keel, etcd } = row;
  const both = (cell: (rounds: Round[]) => string | number): string =>
    (etcd.length > 0 ? [keel, etcd] : [keel]).map(cell).join(' / ');
  const time = (field: Field): string => both((rounds) => seconds(median(values(rounds, field))));
  const millis = (field: Field): string =>
    both((rounds) => median(values(rounds, field)).toFixed(0).replace('NaN', '-'));
  const has = (field: Field): boolean => values(keel, field).length > 0;
  const also = [
    has('startMs') && `start of the process: ${time('startMs')} s`,
    most([...keel, ...etcd], 'snapshots') > 0 && `snapshots: ${both((rounds) => most(rounds, 'snapshots'))}`,
    has('calls') && `failed calls: ${both((rounds) => `${sum(rounds, 'failedCalls')} of ${sum(rounds, 'calls')}`)}`,
    has('silentWatches') && `silent watches: ${both((rounds) => sum(rounds, 'silentWatches'))}`,
    has('readMs') && `read at a follower: ${time('readMs')} s`,
    has('putMs') && `median put: ${millis('putMs')} ms; 99th percentile: ${millis('slowPutMs')} ms`,
  ];
  const { problems, doubts } = judge(row);
  return [
    `\`${name}\`: ${title}`,
    String(keel.length),
    time('pauseMs'),
    has('levelMs') ? time('levelMs') : '',
    both((rounds) => `${sum(rounds, 'failedRenewals')} of ${sum(rounds, 'renewals')}`),
    both((rounds) => sum(rounds, 'leasesLost')),
    both((rounds) => `${sum(rounds, 'writesLost')} of ${sum(rounds, 'writes')}`),
    also.filter(Boolean).join('; '),
    [...problems.map((problem) => `**${problem}**`), ...doubts].join('; ') || 'ok',
  ];
}
