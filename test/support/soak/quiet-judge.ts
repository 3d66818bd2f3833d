import type { Sample } from './sample.js';

const MIB = 2 ** 20;
const MINUTE_MS = 60_000;

/** A shorter run gets no verdict: its caches may still fill, and a slow leak stays within the limits. */
export const JUDGED_MS = 90 * MINUTE_MS;
/** The load writes about five segments in ninety minutes. With the default of five, no segment would have to go. */
export const MAX_WALS = 2;

/** A member's figures at one moment. */
export type MemberSample = Pick<Sample, 'member' | 'at' | 'anonymousBytes' | 'fds' | 'storeBytes' | 'logBytes'>;

export interface QuietSamples {
  readonly members: MemberSample[];
  /** The size of the backup's directory. It is empty in a run without a backup. */
  readonly backup: { at: number; bytes: number }[];
}

export interface Finding {
  /** A member's name, or `backup`. */
  readonly subject: string;
  readonly resource: string;
  /** The median of the period around the end of the warm-up. */
  readonly warm: number;
  /** The median of the last period. */
  readonly end: number;
  readonly peak: number;
  readonly limit: Limit;
  readonly verdict: 'steady' | 'grows' | 'not judged';
}

/** A limit on the growth from `warm` to `end`, or on the peak. */
type Limit = { readonly growth: number } | { readonly peak: number };

/** Name, field, unit and limit. */
const RESOURCES = [
  ['anonymous MiB', 'anonymousBytes', MIB, { growth: 10 }],
  // One descriptor that is lost at each compaction makes twelve in an hour.
  ['descriptors', 'fds', 1, { growth: 8 }],
  // A period writes 13 MiB of large values, and a compaction may leave their file to be collected after the next one.
  ['store on disk MiB', 'storeBytes', MIB, { growth: 24 }],
  // The WAL comes and goes by whole segments, more slowly than a period. Old ones go some minutes after a new one begins.
  ['log on disk MiB', 'logBytes', MIB, { peak: (MAX_WALS + 1) * 64 }],
] as const;
/** The backup has three or four snapshots, whose sizes depend on the time since the last compaction. */
const BACKUP_LIMIT = { growth: 12 };

/** The period is the time between two compactions: kube-apiserver's five minutes, or less in a short run. */
export function scheduleOf(durationMs: number): { periodMs: number; warmUpMs: number } {
  const scale = Math.min(1, durationMs / JUDGED_MS);
  return { periodMs: Math.max(10_000, 5 * MINUTE_MS * scale), warmUpMs: 30 * MINUTE_MS * scale };
}

/** Compares the end of a run with the end of its warm-up. Each median spans a whole period, so its phase does not matter. */
export function judgeQuiet({ members, backup }: QuietSamples, durationMs: number): Finding[] {
  const { periodMs, warmUpMs } = scheduleOf(durationMs);

  function judge(subject: string, resource: string, points: { at: number; value: number }[], limit: Limit): Finding {
    const medianFrom = (from: number): number =>
      median(points.filter(({ at }) => at > from && at <= from + periodMs).map(({ value }) => value));
    const warm = medianFrom(warmUpMs - periodMs / 2);
    const end = medianFrom(durationMs - periodMs);
    const peak = points.reduce((most, { value }) => Math.max(most, value), 0);
    const isSteady = 'peak' in limit ? peak <= limit.peak : end - warm <= limit.growth;
    const isJudged = durationMs >= JUDGED_MS && !Number.isNaN(end - warm);
    const verdict = isSteady ? 'steady' : 'grows';
    return { subject, resource, warm, end, peak, limit, verdict: isJudged ? verdict : 'not judged' };
  }

  const findings: Finding[] = [];
  for (const [resource, field, unit, limit] of RESOURCES) {
    for (const name of new Set(members.map(({ member }) => member))) {
      const own = members.filter(({ member }) => member === name);
      const points = own.map((sample) => ({ at: sample.at, value: sample[field] / unit }));
      findings.push(judge(name, resource, points, limit));
    }
  }
  if (backup.length > 0) {
    const points = backup.map(({ at, bytes }) => ({ at, value: bytes / MIB }));
    findings.push(judge('backup', 'directory MiB', points, BACKUP_LIMIT));
  }
  return findings;
}

/** @returns NaN if there are no values */
function median(values: number[]): number {
  return values.sort((a, b) => a - b)[values.length >> 1] ?? Number.NaN;
}
