import { describe, expect, it } from 'vitest';
import type { QuietSamples } from './quiet-judge.js';
import { judgeQuiet } from './quiet-judge.js';

const MIB = 2 ** 20;
const MINUTE_MS = 60_000;

type Curves = Record<'memory' | 'descriptors' | 'store' | 'log' | 'backup', (minute: number) => number>;

const sawtooth = (minute: number, period: number, height: number): number => ((minute % period) / period) * height;

/** A correct member. Its memory rises for 25 minutes, and its WAL loses a segment five minutes after a third has begun. */
const STEADY: Curves = {
  memory: (minute) => 60 + Math.min(minute, 25) + sawtooth(minute, 1.3, 20),
  descriptors: (minute) => 45 + Math.round(sawtooth(minute, 0.7, 5)),
  store: (minute) => 30 + sawtooth(minute, minute < 50 ? 5 : 10, minute < 50 ? 17 : 30),
  log: (minute) => (minute < 22 ? 3.6 * minute : 79 + sawtooth(minute - 22, 17, 61)),
  backup: (minute) => Math.min(minute, 15) + sawtooth(minute, 5.2, 8),
};

/** Judges a run in which the member m2 and the backup follow these curves, and m1 is correct. */
function judge(minutes: number, changes: Partial<Curves> = {}) {
  const changed = { ...STEADY, ...changes };
  const samples: QuietSamples = { members: [], backup: [] };
  for (let at = 10_000; at <= minutes * MINUTE_MS; at += 10_000) {
    const minute = at / MINUTE_MS;
    for (const [member, curves] of Object.entries({ m1: STEADY, m2: changed })) {
      samples.members.push({
        member,
        at,
        anonymousBytes: curves.memory(minute) * MIB,
        fds: curves.descriptors(minute),
        storeBytes: curves.store(minute) * MIB,
        logBytes: curves.log(minute) * MIB,
      });
    }
    samples.backup.push({ at, bytes: changed.backup(minute) * MIB });
  }
  return judgeQuiet(samples, minutes * MINUTE_MS);
}

function notSteady(minutes: number, changes?: Partial<Curves>): string[] {
  const findings = judge(minutes, changes).filter(({ verdict }) => verdict !== 'steady');
  return findings.map(({ subject, resource, verdict }) => `${subject}: ${resource} ${verdict}`);
}

describe('the judge of the quiet soak', () => {
  it.each([90, 93, 107, 600])('passes %i minutes of sawtooth curves that rise only during the warm-up', (minutes) => {
    expect(notSteady(minutes)).toEqual([]);
  });

  it.each([
    ['memory', 15, 'm2: anonymous MiB grows'],
    ['descriptors', 12, 'm2: descriptors grows'],
    ['store', 30, 'm2: store on disk MiB grows'],
    ['log', 60, 'm2: log on disk MiB grows'],
    ['backup', 15, 'backup: directory MiB grows'],
  ] as const)('finds a leak in %s of %i per hour below the sawtooth', (curve, perHour, finding) => {
    const leaking = (minute: number) => STEADY[curve](minute) + (perHour * minute) / 60;
    expect(notSteady(90, { [curve]: leaking })).toEqual([finding]);
  });

  it('lets memory end 10 MiB above where it was after thirty minutes, and no higher', () => {
    const stepTo = (mib: number) => ({ memory: (minute: number) => (minute < 80 ? 80 : mib) });
    expect(notSteady(90, stepTo(90))).toEqual([]);
    expect(notSteady(90, stepTo(60))).toEqual([]);
    expect(judge(90, stepTo(90.5))).toContainEqual(
      expect.objectContaining({ subject: 'm2', resource: 'anonymous MiB', warm: 80, end: 90.5, verdict: 'grows' }),
    );
  });

  it('is not swayed by a dip in the thirtieth minute, or by a peak in the last minute', () => {
    expect(notSteady(90, { memory: (minute) => (Math.abs(minute - 30) < 1 ? 50 : 80) })).toEqual([]);
    expect(notSteady(90, { memory: (minute) => (minute > 89 ? 130 : 80) })).toEqual([]);
  });

  it.each([1, 12, 89])('gives no verdict on a run of %i minutes', (minutes) => {
    expect(new Set(judge(minutes).map(({ verdict }) => verdict))).toEqual(new Set(['not judged']));
  });
});
