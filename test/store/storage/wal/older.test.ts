import { describe, expect, test } from 'vitest';
import { Rng } from '../../../../src/base/util/rng.js';
import { Entry, entryWire } from '../../../../src/base/wire/index.js';
import { SimDisk } from '../../../../src/sim/env/disk/disk.js';
import { Wal } from '../../../../src/store/storage/wal/index.js';
import { VirtualTime } from '../../../support/time/virtual-time.js';

const DIR = '/m/wal';

function entry(term: number, index: number, data = Buffer.from(`${term}.${index}`)): Entry {
  const e = new Entry(0, term, index, data);
  entryWire(e);
  return e;
}

/** A log of these entries, saved one by one, in segments of a few entries. */
function written(entries: Entry[], more?: (wal: Wal, ok: (err: Error | null) => void) => void): SimDisk {
  const time = new VirtualTime();
  const disk = new SimDisk({ schedule: time.schedule, rng: new Rng(1) });
  const wal = Wal.create(disk, DIR, { nodeId: 1n, clusterId: 2n }, { segmentBytes: 2048 });
  for (const e of entries)
    wal.save({ term: e.term, vote: 0n, commit: 0 }, [e], { sync: true }, (err) => expect(err).toBeNull());
  more?.(wal, (err) => expect(err).toBeNull());
  wal.close((err) => expect(err).toBeNull());
  time.run();
  return disk;
}

const open = (disk: SimDisk, index: number, term: number, keepEntries: number) =>
  Wal.open(disk, DIR, { index, term }, { segmentBytes: 2048, keepEntries });
const names = (entries: Entry[]) => entries.map((e) => `${e.term}.${e.index}`);

describe('entries before the point from which a log is opened', () => {
  const hundred = Array.from({ length: 100 }, (_, i) => entry(1, i + 1));

  test.each([0, 1, 5, 40])('are returned up to keepEntries = %i, across segments', (keep) => {
    const { older, entries } = open(written(hundred), 60, 1, keep);
    expect(names(older)).toEqual(names(hundred.slice(60 - keep, 60)));
    expect(names(entries)).toEqual(names(hundred.slice(60)));
  });

  test('are fewer than keepEntries if the log has no more', () => {
    expect(open(written(hundred), 3, 1, 50).older).toHaveLength(3);
    expect(open(written(hundred), 0, 0, 50).older).toHaveLength(0);
  });

  test('are fewer than keepEntries if they take more than 64 MB', () => {
    const data = Buffer.alloc(8 << 20, 'large');
    const log = hundred.slice(0, 12).map((e) => entry(1, e.index, data));
    // Each has its own segment: that of entry 12, and eight before it.
    expect(names(open(written(log), 12, 1, 50).older)).toEqual(names(log.slice(3)));
  });

  test('are the newest ones that fit into keepBytes', () => {
    const options = { segmentBytes: 2048, keepEntries: 50, keepBytes: 40 };
    const { older, entries } = Wal.open(written(hundred), DIR, { index: 60, term: 1 }, options);
    // Each entry has four bytes of data.
    expect(older.length).toBeGreaterThanOrEqual(7);
    expect(older.length).toBeLessThanOrEqual(10);
    expect(names([...older, ...entries])).toEqual(names(hundred.slice(60 - older.length)));
  });

  test('exclude those that were overwritten', () => {
    const log = [entry(1, 1), entry(1, 2), entry(1, 3), entry(2, 2), entry(2, 3), entry(2, 4)];
    expect(names(open(written(log), 3, 2, 10).older)).toEqual(['1.1', '2.2', '2.3']);
  });

  test("exclude those that a leader's snapshot replaced, although the log had reached its index", () => {
    const disk = written(
      [1, 2, 3, 4].map((index) => entry(1, index)),
      (wal, ok) => {
        wal.saveSnapshot({ index: 3, term: 2, confState: null }, ok, true);
        wal.save({ term: 2, vote: 0n, commit: 3 }, [entry(2, 4), entry(2, 5)], { sync: true }, ok);
      },
    );
    expect(names(open(disk, 5, 2, 10).older)).toEqual(['2.4', '2.5']);
  });

  test('are not returned if state and log have different histories', () => {
    const { older, entries } = open(written([entry(1, 1), entry(1, 2), entry(1, 3)]), 2, 5, 10);
    expect(older).toEqual([]);
    expect(entries).toEqual([]);
  });
});
