import { expect, test } from 'vitest';
import { judge } from './table.js';
import type { Round } from './trial.js';

const SOUND: Round = { pauseMs: 1000, renewals: 50, failedRenewals: 0, leasesLost: 0, writes: 250, writesLost: 0 };
const rounds = (count: number, metrics: Partial<Round> = {}): Round[] => Array(count).fill({ ...SOUND, ...metrics });
const problems = (keel: Round[], etcd: Round[]) => judge({ name: 'x', title: '', elects: true, keel, etcd }).problems;

test('the hosts suite treats a longer election as noise in one round, and as a problem in twenty', () => {
  expect(problems(rounds(1, { pauseMs: 1500 }), rounds(1))).toEqual([]);
  expect(problems(rounds(20, { pauseMs: 1500 }), rounds(20))).toEqual(["pause 1.5 times etcd's"]);
  expect(problems(rounds(100, { pauseMs: 1190 }), rounds(100))).toEqual([]);
});

test('the hosts suite does not let a median hide one round that never ended or lost something', () => {
  const among = (metrics: Partial<Round>) => problems([...rounds(4), ...rounds(1, metrics)], []);
  expect(among({ pauseMs: Number.POSITIVE_INFINITY })).toEqual(['pause: gave up waiting']);
  expect(among({ writesLost: 2 })).toEqual(['2 acknowledged writes lost']);
  expect(among({ leasesLost: 1 })).toEqual(['leases lost']);
});
