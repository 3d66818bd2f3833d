import { expect, test } from 'vitest';
import type { LogLine } from '../../../../src/base/util/interfaces/log.js';
import { memoryLogger } from '../../../../src/base/util/interfaces/log.js';
import { PutRequest } from '../../../../src/base/wire/index.js';
import { QuotaWarning } from '../../../../src/store/server/maintenance/quota-warning.js';
import { NO_DEADLINE, Serving } from '../requests/members-support.js';

const MINUTE_MS = 60_000;

/** @returns the warning of each minute, in which the database has the given size and size in use */
function warningsAt(limit: number, sizes: readonly number[], inUse = sizes): string[] {
  const state = { limit, size: 0, sizeInUse: 0 };
  const lines: LogLine[] = [];
  const warning = new QuotaWarning(state, state, memoryLogger(lines));
  return sizes.map((size, minute) => {
    Object.assign(state, { size, sizeInUse: inUse[minute] });
    warning.tick(minute * MINUTE_MS);
    return lines.pop()?.msg ?? '';
  });
}

const minutesOf = (warnings: string[]): number[] => warnings.flatMap((text, minute) => (text ? [minute] : []));

test('every member warns of its quota before a write fails', () => {
  const cluster = new Serving({ config: { quotaBackendBytes: 200_000 } });
  const request = PutRequest.make({ key: 'k', value: Buffer.alloc(2000) });
  const counts = () => [cluster.lead, cluster.follower].map((node) => cluster.warnings(node, 'its quota').length);
  const fillTo = (bytes: number): void => {
    while (cluster.lead.member!.status().dbSize < bytes) {
      cluster.call(cluster.lead, (member, done) => member.put(request, PutRequest.encode(request), NO_DEADLINE, done));
    }
    cluster.run(3000);
  };
  fillTo(150_000);
  expect(counts()).toEqual([0, 0]);
  fillTo(165_000);
  expect(counts()).toEqual([1, 1]);
});

test('the quota warning comes once for each threshold, also if the size swings around it', () => {
  expect(minutesOf(warningsAt(100, [79, 80, 79, 81, 89, 90, 85, 91, 95, 99]))).toEqual([1, 5, 8]);
});

test('the quota warning is repeated every hour while the database is nearly full', () => {
  expect(minutesOf(warningsAt(100, [...Array(130).fill(85), ...Array(100).fill(50)]))).toEqual([0, 60, 120]);
});

test('the quota warning advises a compaction only if a defragmentation would not be enough', () => {
  expect(warningsAt(100, [85], [85])[0]).toContain('compact');
  expect(warningsAt(100, [85], [20])[0]).toContain('; run keelctl defrag');
});

test('a member without a quota does not warn of it', () => {
  expect(warningsAt(Number.POSITIVE_INFINITY, [1e15])).toEqual(['']);
});
