import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import type { Disk } from '../../../../src/base/util/interfaces/env.js';
import { Rng } from '../../../../src/base/util/rng.js';
import type { SimDisk, SimDiskOptions } from '../../../../src/sim/env/disk/disk.js';
import { Wal } from '../../../../src/store/storage/wal/index.js';
import { mutated } from '../../../support/programs/mutants.js';
import { check } from '../../../support/vitest/fc.js';
import { MODES, options, play, Scenario, steps } from './crash-model.js';
import { DIR, entry, IDENTITY, saveNow, simDisk } from './harness.js';

describe('a log after a crash has every acknowledged entry, and nothing that was not written', () => {
  test('with power cuts and kills at any time', () => {
    let cuts = 0;
    check(
      fc.property(fc.nat(), options, steps, (seed, o, list) => {
        cuts += play(seed, o, list).cuts;
      }),
      { runs: 150 },
    );
    // Check the coverage, without which the walks would prove little.
    if (process.env.KEEL_FC_PATH === undefined) expect(cuts).toBeGreaterThan(3);
  });

  test('with failing fsyncs, whose dropped pages are still readable until then', () => {
    const faults = { syncErrorPpm: 100_000 };
    check(
      fc.property(fc.nat(), options, steps, (seed, o, list) => void play(seed, o, list, faults)),
      { runs: 100 },
    );
  });

  test('when the fsync that repairs a torn tail fails, and the same entries come again', () => {
    for (let seed = 0; seed < 500; seed++) {
      const s = new Scenario(seed, { segmentBytes: 1 << 14 }, { syncErrorPpm: 300_000 });
      const { term } = s;
      s.save(6, 0, false, false);
      s.time.run(1000);
      s.crash('sectors');
      s.term = term;
      s.save(2, 0, false, true);
      s.time.run(1000);
      s.crash('none');
    }
  });
});

describe('a crash at every step', () => {
  /** Passes calls through until the n-th that changes something, which it does not reach. */
  function dying(disk: SimDisk, calls: number): { disk: Disk; died: () => boolean } {
    let left = calls;
    const counted = new Set([
      'mkdirp',
      'rename',
      'unlink',
      'removeTree',
      'fsyncDir',
      'writeSync',
      'truncateSync',
      'syncSync',
    ]);
    const wrap = <T extends object>(target: T): T =>
      new Proxy(target, {
        get(_, name) {
          const value = (target as any)[name];
          if (typeof value !== 'function') return value;
          return (...args: unknown[]) => {
            if (counted.has(String(name)) && left-- <= 0) throw new Error('dies here');
            const result = value.apply(target, args);
            return name === 'open' ? wrap(result as object) : result;
          };
        },
      });
    return { disk: wrap(disk as Disk & object), died: () => left < 0 };
  }

  test('of create leaves a log, or a folder in which one can be created', () => {
    for (let n = 0, done = false; !done; n++) {
      for (const [i, mode] of MODES.entries()) {
        for (let seed = 0; seed < 6; seed++) {
          const { time, disk } = simDisk(seed * 10 + i);
          const d = dying(disk, n);
          try {
            Wal.create(d.disk, DIR, IDENTITY, { segmentBytes: 600 });
          } catch (err) {
            expect((err as Error).message).toBe('dies here');
          }
          done = !d.died();
          disk.crash(mode);
          let wal: Wal;
          if (Wal.exists(disk, DIR)) {
            const opened = Wal.open(disk, DIR, { index: 0, term: 0 });
            expect(opened.uncertain).toBe(false);
            wal = opened.wal;
          } else {
            expect(done).toBe(false);
            wal = Wal.create(disk, DIR, IDENTITY, { segmentBytes: 600 });
          }
          expect(saveNow(time, wal, { term: 1, vote: 1n, commit: 0 }, [entry(1, 1)])).toBeNull();
          disk.crash('none');
          expect(Wal.open(disk, DIR, { index: 0, term: 0 }).entries.length).toBe(1);
        }
      }
    }
  });

  test('of open with a torn tail loses nothing that an open has returned', () => {
    for (let seed = 0; seed < 20; seed++) {
      for (let n = 0, done = false; !done; n++) {
        const rng = new Rng(seed);
        const s = new Scenario(seed, { segmentBytes: 900 });
        for (let i = 0; i < 8; i++) {
          s.save(rng.below(4), 0, true, true);
          s.time.run(rng.below(9));
        }
        s.disk.crash('sectors');
        const d = dying(s.disk, n);
        let given = -1;
        try {
          given = Wal.open(d.disk, DIR, s.from, s.options).entries.length;
        } catch (err) {
          expect((err as Error).message).toBe('dies here');
        }
        done = !d.died();
        s.disk.crash(rng.pick(MODES));
        s.reopen();
        if (given >= 0) expect(s.index).toBe(given);
      }
    }
  });

  test('of open without a mark keeps the log uncertain', () => {
    for (let n = 0, done = false; !done; n++) {
      const { time, disk } = simDisk(n);
      const wal = Wal.create(disk, DIR, IDENTITY, { segmentBytes: 2000 });
      saveNow(time, wal, { term: 1, vote: 1n, commit: 0 }, [entry(1, 1), entry(2, 1)]);
      disk.crash('process');
      const file = `${DIR}/${disk.list(DIR)[0]}`;
      disk.overwrite(file, 300, Buffer.from('garbage'));
      disk.unlink(`${DIR}.synced`);
      disk.fsyncDir('/data/member');
      const d = dying(disk, n);
      try {
        expect(Wal.open(d.disk, DIR, { index: 0, term: 0 }).uncertain).toBe(true);
      } catch (err) {
        expect((err as Error).message).toBe('dies here');
      }
      done = !d.died();
      disk.crash('none');
      const again = Wal.open(disk, DIR, { index: 0, term: 0 });
      expect(again.uncertain).toBe(true);
      again.wal.settle();
      saveNow(time, again.wal, null, [entry(3, 1)]);
      again.wal.close(() => {});
      time.run();
      expect(Wal.open(disk, DIR, { index: 0, term: 0 }).uncertain).toBe(false);
    }
  });
});

describe('a failed write-ahead log', () => {
  test('passes the error of an fsync to all pending and later callbacks, in order', () => {
    const { time, disk } = simDisk(1);
    const wal = Wal.create(disk, DIR, IDENTITY, { segmentBytes: 700 });
    saveNow(time, wal, null, [entry(1, 1)]);
    disk.inject({ kind: 'sync-error', path: (p) => p.endsWith('.wal') });
    const said: string[] = [];
    // More than a segment, so that the cut is under way as well.
    for (let i = 2; i < 40; i++) {
      wal.save(null, [entry(i, 1, 60)], { sync: i % 3 > 0 }, (err) =>
        said.push(`${i} ${(err as { code?: string } | null)?.code}`),
      );
    }
    wal.saveSnapshot({ index: 1, term: 1, confState: null }, (err) =>
      said.push(`s ${(err as { code?: string } | null)?.code}`),
    );
    time.run();
    wal.save(null, [], { sync: false }, (err) => said.push(`e ${(err as { code?: string } | null)?.code}`));
    time.run();
    expect(said).toEqual([...Array.from({ length: 38 }, (_, i) => i + 2), 's', 'e'].map((n) => `${n} ERR_WAL_IO`));
    expect(wal.failed).toMatchObject({ code: 'ERR_WAL_IO', cause: { code: 'EIO' } });
    let closed: Error | null = null;
    wal.close((err) => (closed = err));
    time.run();
    expect(closed).toBe(wal.failed);
    disk.crash('none');
    const opened = Wal.open(disk, DIR, { index: 0, term: 0 });
    expect(opened.entries.map((e) => e.index)).toEqual([1]);
    expect(opened.uncertain).toBe(false);
  });

  test('passes on the error of a full disk too', () => {
    const { time, disk } = simDisk(1, { capacityBytes: 32_768 });
    const wal = Wal.create(disk, DIR, IDENTITY, { segmentBytes: 100_000 });
    let index = 0;
    let err: Error | null = null;
    while (err === null) err = saveNow(time, wal, null, [entry(++index, 1, 2000)]);
    expect(err).toMatchObject({ code: 'ERR_WAL_IO', cause: { code: 'ENOSPC' } });
    disk.crash('process');
    const opened = Wal.open(disk, DIR, { index: 0, term: 0 });
    expect(opened.entries.length).toBe(index - 1);
  });
});

describe('a disk that fills up at any point', () => {
  test('loses no acknowledged entry, and the log opens again once there is space', () => {
    for (let pages = 0; pages < 24; pages++) {
      for (const [i, mode] of MODES.entries()) {
        const { time, disk } = simDisk(pages * 10 + i, { capacityBytes: pages * 4096 });
        let acked = 0;
        try {
          const wal = Wal.create(disk, DIR, IDENTITY, { segmentBytes: 9000 });
          for (let n = 1; wal.failed === null; n++) {
            wal.save(null, [entry(n, 1, 900)], { sync: true }, (err) => {
              if (err === null) acked = n;
            });
            time.run(n % 4);
          }
        } catch (err) {
          expect((err as { code?: string }).code).toBe('ENOSPC');
        }
        disk.crash(mode);
        disk.configure({ capacityBytes: 2 ** 30 });
        if (!Wal.exists(disk, DIR)) {
          expect(acked).toBe(0);
          Wal.create(disk, DIR, IDENTITY);
          continue;
        }
        const opened = Wal.open(disk, DIR, { index: 0, term: 0 });
        expect(opened.entries.length).toBeGreaterThanOrEqual(acked);
        expect(opened.uncertain).toBe(false);
        expect(saveNow(time, opened.wal, null, [entry(opened.entries.length + 1, 1)])).toBeNull();
      }
    }
  });
});

describe('random walks over the write-ahead log', () => {
  /** The first seed of `seeds` in which a random walk breaks, or -1. */
  async function firstBroken(seeds: number, mutant: string | null, faults: Partial<SimDiskOptions>): Promise<number> {
    type Module = typeof import('../../../../src/store/storage/wal/index.js');
    const Log = mutant === null ? Wal : (await mutated<Module>(mutant, 'store/storage/wal/index.js')).Wal;
    for (let seed = 0; seed < seeds; seed++) {
      const rng = new Rng(seed);
      const list = fc.sample(steps, { numRuns: 1, seed })[0]!;
      try {
        play(seed, { segmentBytes: rng.pick([300, 700, 3000]), maxWals: 3 }, list, faults, Log);
      } catch {
        return seed;
      }
    }
    return -1;
  }

  test('pass without a known bug', async () => {
    expect(await firstBroken(100, null, { syncErrorPpm: 100_000 })).toBe(-1);
  });
  test('find a missing fsync of the directory', async () => {
    expect(await firstBroken(100, 'wal-no-dir-sync', {})).toBeGreaterThanOrEqual(0);
  });
  test('find an ignored fsync error', async () => {
    expect(await firstBroken(100, 'wal-sync-retry', { syncErrorPpm: 100_000 })).toBeGreaterThanOrEqual(0);
  });
  test('find a torn tail that is treated as rot', async () => {
    expect(await firstBroken(100, 'wal-torn-as-rot', {})).toBeGreaterThanOrEqual(0);
  });
});
