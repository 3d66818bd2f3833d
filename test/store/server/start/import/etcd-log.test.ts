import { describe, expect, test } from 'vitest';
import { Rng } from '../../../../../src/base/util/rng.js';
import { SimDisk } from '../../../../../src/sim/env/disk/disk.js';
import { readEnd, readOutline } from '../../../../../src/store/server/start/import/etcd-log.js';
import { segmentName } from '../../../../../src/store/storage/wal/format.js';
import { Log } from './etcd-files.js';
import { putFiles } from './support.js';

function read(bytes: Buffer, applied: number, size = bytes.length + 4096) {
  const disk = new SimDisk({ schedule: () => {}, rng: new Rng(1) });
  putFiles(disk, new Map([[`/wal/${segmentName(0, 0)}`, Buffer.concat([bytes], size)]]));
  const outline = readOutline(disk, '/wal');
  return { ...outline, ...readEnd(disk, '/wal', outline, applied, () => false) };
}

describe("the end of etcd's log", () => {
  test('is what a follower had, after any appends, overwrites and snapshots', () => {
    for (let seed = 0; seed < 300; seed++) {
      const rng = new Rng(seed);
      const log = new Log();
      /** Terms by index. */
      let terms = new Map<number, number>();
      let [term, last, commit, snapshot] = [1, 0, 0, 0];
      for (let i = rng.below(30); i >= 0; i--) {
        const dice = rng.below(10);
        if (dice < 7) {
          if (dice < 2) [term, last] = [term + 1, rng.between(commit, last)];
          for (let n = rng.between(1, 5); n > 0; n--) log.entry(++last, terms.set(last, term).get(last)!);
          commit = rng.between(commit, last);
        } else if (dice < 9 && commit > snapshot) {
          snapshot = commit;
          log.snapshot(commit, terms.get(commit)!);
        } else {
          // The leader's snapshot may be before the end of the log, whose entries are then of an older term.
          last = commit = snapshot = commit + rng.between(1, 8);
          terms = new Map([[last, ++term]]);
          log.snapshot(last, term);
        }
        log.state({ term, vote: 9n, commit });
      }
      // A crash before the hard state leaves a snapshot record that does not count.
      if (rng.chance(1, 3)) log.snapshot(commit + rng.between(1, 8), term + 1);

      const applied = rng.between(snapshot, commit);
      const found = read(log.bytes, applied);
      const expected = [];
      for (let index = found.base.index; index <= last; index++) expected.push([index, terms.get(index) ?? 0]);
      const points = [found.base, ...found.entries].map((point) => [point.index, point.term]);
      expect(points, `seed ${seed}`).toEqual(expected);
      expect(found.applied).toEqual({ index: applied, term: terms.get(applied) ?? 0 });
      expect(found.hardState).toEqual({ term, vote: 9n, commit });
      expect(found.snapshots.at(-1)?.index ?? 0).toBe(snapshot);
    }
  });

  const log = new Log();
  const ends = [1, 2, 3, 4].map((index) => {
    log.entry(index, 1, Buffer.alloc(index * 333, index));
    return log.bytes.length;
  });
  log.state({ term: 2, vote: 9n, commit: 0 });

  test('is the last whole record if a write ended at any sector, in a full file too', () => {
    for (let at = 512; at < log.bytes.length; at += 512) {
      const whole = ends.filter((end) => end <= at).length;
      for (const size of [at, 8192]) expect(read(log.bytes.subarray(0, at), 0, size).entries.length).toBe(whole);
    }
  });

  test('is never cut short by a flipped bit or a lost sector, which would drop a vote or acknowledged entries', () => {
    const outcome = (bytes: Buffer): string => {
      try {
        const { entries, hardState } = read(bytes, 0);
        return entries.length === 4 && hardState.vote === 9n ? 'whole' : 'cut short';
      } catch (err) {
        return (err as Error).name;
      }
    };
    const cutShort: string[] = [];
    for (const start of ends) {
      for (let bit = 8 * start; bit < 8 * (start + 24); bit++) {
        const bytes = Buffer.from(log.bytes);
        bytes[bit >> 3]! ^= 1 << (bit & 7);
        if (!['whole', 'WalError'].includes(outcome(bytes)))
          cutShort.push(`byte ${(bit >> 3) - start} bit ${bit & 7} at ${start}`);
      }
    }
    expect(cutShort).toEqual([]);
    expect(outcome(Buffer.from(log.bytes).fill(0, 1024, 1536))).toBe('WalError');
  });
});
