/** Which snapshot and which entries an export takes. Its replica only notes them, and makes a revision of each put. */
import { describe, expect, test } from 'vitest';
import { wait } from '../../../../../src/base/util/time/task.js';
import { decodeInternalRequest, Entry, EntryType, InternalKind } from '../../../../../src/base/wire/index.js';
import type { Chunks } from '../../../../../src/store/server/backup/layout/file-bytes.js';
import type { BackupFile } from '../../../../../src/store/server/backup/layout/layout.js';
import { checkSnapshot } from '../../../../../src/store/server/backup/layout/snapshot-file.js';
import { readCatalog } from '../../../../../src/store/server/backup/read/catalog.js';
import type { Target } from '../../../../../src/store/server/backup/read/export.js';
import { rebuild } from '../../../../../src/store/server/backup/read/export.js';
import type { TestFile } from '../files.js';
import { HISTORY, log, markAt, put, record, request, snapshot } from '../files.js';
import { Machine } from '../machine.js';

function setUp(...files: TestFile[]) {
  const machine = new Machine();
  const { objects: store, env } = machine;
  store.add(...files);
  const steps: string[] = [];
  const warnings: string[] = [];
  const progress: string[] = [];
  const mvcc = { currentRev: 1 };
  const step = (text: string) => wait((done) => done(null, void steps.push(text)));
  const replica = {
    mvcc,
    *load(file: BackupFile, plain: Chunks) {
      yield* checkSnapshot(file, plain);
      mvcc.currentRev = file.revision;
      yield* step(`load ${file.index}`);
    },
    compact: () => step('compact'),
    apply(entries: Entry[]) {
      mvcc.currentRev += entries.filter(
        (e) => e.type === 0 && decodeInternalRequest(e.data).kind === InternalKind.PUT,
      ).length;
      return step(entries.map(({ index }) => index).join('+'));
    },
  };
  const events = {
    onWarning: (text: string) => warnings.push(text),
    onProgress: (...all: unknown[]) => progress.push(all.join(' ')),
  };
  const to = (target: Target) => {
    for (const list of [steps, warnings, progress]) list.length = 0;
    const catalog = machine.run(readCatalog(store, HISTORY));
    return machine.run(
      rebuild(replica as never, { store, packer: env.packer, identities: [] }, catalog, target, events),
    );
  };
  const stepsTo = (target: Target) => to(target) && steps.join(', ');
  return { machine, store, to, stepsTo, warnings, progress };
}

const rotten = (file: TestFile): TestFile => ({ ...file, bytes: Buffer.alloc(file.size) });
const usual = () => [snapshot(2), log(3, 4), snapshot(4), log(5, 7, { records: [record(5, 7)] }), log(8, 9)];

describe('an export', () => {
  test.each<[Target, string, number]>([
    ['newest', 'load 4, compact, 5+6+7, 8, 9', 9],
    [{ revision: 109 }, 'load 4, compact, 5+6+7, 8, 9', 9],
    [{ revision: 108 }, 'load 4, compact, 5+6+7, 8', 8],
    [{ revision: 107 }, 'load 4, compact, 5, 6, 7', 7],
    [{ revision: 104 }, 'load 2, compact, 3, 4', 4],
    [{ revision: 102 }, 'load 2, compact', 2],
    [{ time: 20_000 }, 'load 2, compact', 2],
    [{ time: 39_999 }, 'load 2, compact, 3', 3],
    [{ time: 40_000 }, 'load 4, compact', 4],
    [{ time: 80_000 }, 'load 4, compact, 5+6+7, 8', 8],
    [{ time: 90_000 }, 'load 4, compact, 5+6+7, 8, 9', 9],
  ])('to %j takes the steps %s', (target, steps, index) => {
    const { to, stepsTo, warnings } = setUp(...usual());
    expect(to(target)).toMatchObject(markAt(index));
    expect(stepsTo(target)).toBe(steps);
    expect(warnings).toEqual([]);
  });

  test('to a revision stops within a record, and before later entries that make no revision', () => {
    const entries = [put(3), put(4), request(5, InternalKind.LEASE_GRANT)];
    const { to, stepsTo } = setUp(snapshot(2), log(3, 5, { records: [record(3, 5, { entries, revision: 104 })] }));
    expect(to({ revision: 103 })).toEqual({ ...markAt(3), earliest: 50_000, time: 50_000 });
    expect(stepsTo({ revision: 104 })).toBe('load 2, compact, 3, 4');
  });

  test.each<[Target, string[]]>([
    ['newest', ['log 3 5', 'log 5 5']],
    [{ revision: 108 }, ['log 3 4', 'log 4 4']],
    [{ time: 80_000 }, ['log 3 3', 'log 4 4']],
    [{ time: 90_000 }, ['log 3 5', 'log 5 5']],
  ])('to %j reports the bytes of the snapshot, and then its way through the log', (target, expected) => {
    const { to, progress } = setUp(...usual());
    const { size } = snapshot(4);
    to(target);
    expect(progress).toEqual([`snapshot ${size} ${size}`, ...expected]);
  });

  test('begins at the snapshot after a gap if its target lies there', () => {
    const { stepsTo } = setUp(snapshot(1), log(2, 2), snapshot(4), log(5, 5, { isResumed: true }));
    expect([stepsTo('newest'), stepsTo({ revision: 102 })]).toEqual(['load 4, compact, 5', 'load 1, compact, 2']);
  });

  test('reads no file of the log if the newest snapshot has the newest write', () => {
    const { store, stepsTo } = setUp(snapshot(2), log(3, 4), snapshot(4));
    expect([stepsTo('newest'), store.count(/^read.*log/)]).toEqual(['load 4, compact', 0]);
  });

  test('reads only the files of the log after its snapshot, and reads them at the same time', () => {
    const { machine, store, to } = setUp(...usual());
    store.disturb(/^read.*log/, 100);
    to('newest');
    expect([store.count(/^read.*log/), machine.elapsed]).toEqual([2, 100]);
  });

  test('applies no entry twice where files overlap', () => {
    const { stepsTo } = setUp(snapshot(3), log(2, 4), log(3, 4), log(4, 6));
    expect(stepsTo('newest')).toBe('load 3, compact, 4, 5, 6');
  });

  test.each<Target>(['newest', { revision: 105 }, { time: 40_000 }])(
    'to %j stops if an entry gives another revision than it gave in the cluster',
    (target) => {
      const { to } = setUp(snapshot(2), log(3, 4, { records: [record(3), record(4, 4, { revision: 105 })] }));
      expect(() => to(target)).toThrow(
        /^entry 4 gives revision 104 here, and gave 105 in the cluster; if a member had diverged, .* the keelutl of the cluster's version$/,
      );
    },
  );

  test('ends with the error of a destination that fails, and blames no file', () => {
    const { store, to, warnings } = setUp(...usual());
    store.disturb(/^read/, new Error('no answer'));
    expect(() => to('newest')).toThrow(/^no answer$/);
    expect(warnings).toEqual([]);
  });
});

describe('a damaged file is passed over with a warning', () => {
  test.each<Target>(['newest', { revision: 106 }, { time: 60_000 }])(
    'for an older snapshot, on the way to %j',
    (target) => {
      const { stepsTo, warnings } = setUp(snapshot(1), log(2, 6), snapshot(4), rotten(snapshot(5)));
      expect(stepsTo(target)).toBe('load 4, compact, 5, 6');
      expect(warnings).toEqual([expect.stringContaining(snapshot(5).name)]);
    },
  );

  test('for a snapshot with the very revision that is wanted', () => {
    const { stepsTo } = setUp(rotten(snapshot(2)), log(3, 4), snapshot(4), log(5, 6), snapshot(6));
    expect(stepsTo({ revision: 104 })).toBe('load 4, compact');
  });

  test('for a file of the log that repeats its entries, also behind a file that does not fit', () => {
    const { stepsTo, warnings } = setUp(snapshot(2), rotten(log(3, 4)), log(5, 5), log(3, 6), log(7, 7));
    expect([stepsTo('newest'), warnings.length]).toEqual(['load 2, compact, 3, 4, 5, 6, 7', 1]);
  });
});

describe('an export that is not possible', () => {
  const CHOOSE = 'Choose one with --revision or --time.';
  const range = (first: number, last: number) =>
    `  revisions ${100 + first} to ${100 + last}, from 1970-01-01T00:00:${first}0.000Z to 1970-01-01T00:00:${last}0.000Z`;

  test.each<[Target, string]>([
    [{ revision: 100 }, 'revision 100'],
    [{ revision: 103 }, 'revision 103'],
    [{ revision: 106 }, 'revision 106'],
    [{ time: 9999 }, 'the state at 1970-01-01T00:00:09.999Z'],
  ])('to %j says what can be restored instead, and reads no file', (target, what) => {
    const { store, to } = setUp(snapshot(1), log(2, 2), snapshot(4), log(5, 5, { isResumed: true }));
    const lines = [`the backup does not have ${what}.`, 'These can be restored:', range(1, 2), range(4, 5), CHOOSE];
    expect(() => to(target)).toThrow(new Error(lines.join('\n')));
    expect(store.count(/^read/)).toBe(0);
  });

  test.each<Target>(['newest', { time: 50_000 }])(
    'to %j after a lost file names the hole, and reads no file',
    (target) => {
      const { store, to } = setUp(snapshot(1), log(2, 2), log(4, 5));
      expect(() => to(target)).toThrow('cannot be restored: the log from entry 3 to 3 is missing');
      expect(store.count(/^read/)).toBe(0);
    },
  );

  test.each<[Target, string]>([
    ['newest', 'the newest write'],
    [{ revision: 104 }, 'revision 104'],
    [{ time: 40_000 }, 'the state at 1970-01-01T00:00:40.000Z'],
  ])('to %j names the files that turned out to be damaged, and leaves them out of the ranges', (target, what) => {
    const [a, b] = [log(3, 3), log(3, 4)];
    const problems = `${a.name} fails its checksum; ${b.name} fails its checksum`;
    const lines = [`${what} cannot be restored: ${problems}.`, 'These can be restored:', range(1, 2), CHOOSE];
    expect(() => setUp(snapshot(1), log(2, 2), rotten(a), rotten(b)).to(target)).toThrow(new Error(lines.join('\n')));
  });

  test('offers no choice if the only snapshot is empty', () => {
    const { to } = setUp({ ...snapshot(1), bytes: Buffer.alloc(0) });
    expect(() => to('newest')).toThrow(/has 0 bytes, not \d+\.\nNothing can be restored\.$/);
  });

  test('does not read the whole log behind a hole', () => {
    const behind = Array.from({ length: 100 }, (_, i) => log(i + 5, i + 5));
    const { store, to } = setUp(snapshot(2), rotten(log(3, 4)), ...behind);
    expect(() => to('newest')).toThrow('cannot be restored');
    expect(store.count(/^read.*log/)).toBeLessThan(50);
  });
});

describe('an export to a time', () => {
  /** Returns a file with one entry for each pair of bounds, which are in seconds. */
  function timed(first: number, ...bounds: [number, number][]): TestFile {
    const records = bounds.map(([earliest, time], i) =>
      record(first + i, first + i, { earliest: earliest * 1000, time: time * 1000 }),
    );
    return log(first, first + bounds.length - 1, { records });
  }
  const between = (first: number, last: number) => `is between revision ${first} and revision ${last}. `;

  test('after the end of the backup gives the last state, with a warning', () => {
    const { to, warnings } = setUp(snapshot(1), log(2, 3));
    expect([to({ time: 31_000 }).index, warnings]).toEqual([
      3,
      ['the backup ends at 1970-01-01T00:00:30.000Z; any writes from then to 1970-01-01T00:00:31.000Z are not in it'],
    ]);
  });

  test('in a gap is refused, except for the very time at which the range before it ends', () => {
    const { to } = setUp(snapshot(1), log(2, 3), snapshot(6));
    expect(to({ time: 30_000 }).index).toBe(3);
    expect(() => to({ time: 30_001 })).toThrow('the backup does not have the state at');
  });

  test('is refused if a damaged file has further writes of the same millisecond', () => {
    const { to } = setUp(snapshot(1), log(2, 2), rotten(timed(3, [20, 20])));
    expect(() => to({ time: 20_000 })).toThrow('cannot be restored');
  });

  test('reads the log no further than the first write after that time', () => {
    const { to, warnings } = setUp(snapshot(1), log(2, 3), rotten(log(4, 5)));
    expect([to({ time: 25_000 }).index, warnings]).toEqual([2, []]);
  });

  test('takes a write with wide bounds if a later file ends before that time', () => {
    const { to } = setUp(snapshot(1), timed(2, [11, 900]), timed(3, [20, 20]), timed(4, [30, 30]));
    expect(to({ time: 25_000 }).index).toBe(3);
  });

  test('takes a write with wide bounds if the name of a damaged snapshot shows that it came before that time', () => {
    const { stepsTo } = setUp(snapshot(1), timed(2, [11, 900]), rotten(snapshot(2)), log(3, 3));
    expect(stepsTo({ time: 25_000 })).toBe('load 1, compact, 2');
  });

  test('has all writes in doubt whose bounds begin at that very time', () => {
    const { to } = setUp(snapshot(1), timed(2, [25, 41]), timed(3, [25, 42]), timed(4, [50, 50]));
    expect(() => to({ time: 25_000 })).toThrow(between(101, 103));
  });

  test('counts bounds of up to two seconds as their end', () => {
    expect(setUp(snapshot(1), timed(2, [24, 26])).to({ time: 25_000 }).index).toBe(1);
    expect(() => setUp(snapshot(1), timed(2, [23.5, 26])).to({ time: 25_000 })).toThrow(between(101, 102));
  });

  test('among writes with wide bounds is refused with the revisions in doubt', () => {
    const { to } = setUp(snapshot(1), timed(2, [20, 20], [0, 40]), timed(4, [25, 41], [42, 42], [0, 43]));
    const why = 'they were uploaded after a restart or an outage, or the clocks did not agree';
    expect(() => to({ time: 25_000 })).toThrow(
      new Error(
        `the state at 1970-01-01T00:00:25.000Z ${between(102, 104)}The times of those writes are not known exactly: ${why}.\nChoose a state with --revision.`,
      ),
    );
  });

  test.each([
    ['up to the first file that is certainly later', () => [snapshot(6), snapshot(8)], 106],
    ['up to the end', () => [snapshot(6, { mark: { earliest: 0 } }), snapshot(8, { mark: { earliest: 0 } })], 108],
  ])('before a gap has the writes in the gap in doubt too, %s', (_, later, last) => {
    expect(() => setUp(snapshot(1), timed(2, [0, 40]), ...later()).to({ time: 25_000 })).toThrow(between(101, last));
  });

  test.each<[string, (index: number) => Entry, boolean]>([
    ['the empty entry of a new leader', (index) => new Entry(EntryType.NORMAL, 1, index, Buffer.alloc(0)), false],
    ['a change of members', (index) => new Entry(EntryType.CONF_CHANGE, 1, index, put(index).data), false],
    ['a request of the v2 API', (index) => request(index, InternalKind.V2), false],
    ['the version of the cluster', (index) => request(index, InternalKind.CLUSTER_VERSION_SET), false],
    ['a new lease', (index) => request(index, InternalKind.LEASE_GRANT), true],
    ['a new user', (index) => request(index, InternalKind.AUTH_USER_ADD), true],
  ])('whether %s with wide bounds is in doubt', (_, make, isInDoubt) => {
    const entries = [new Entry(EntryType.NORMAL, 1, 2, Buffer.alloc(0)), make(3)];
    const { to, warnings } = setUp(
      snapshot(1),
      log(2, 3, { records: [record(2, 3, { entries, earliest: 0, revision: 101 })] }),
    );
    if (isInDoubt) expect(() => to({ time: 30_000 - 1 })).toThrow(between(101, 101));
    else expect([to({ time: 25_000 }).index, warnings]).toEqual([1, []]);
  });

  test('is refused if a record before that time follows one after it', () => {
    const { to } = setUp(snapshot(1), timed(2, [30, 30], [25, 25], [40, 40]));
    expect(() => to({ time: 25_000 })).toThrow(between(101, 103));
  });

  test('allows for clocks of two members that differ by up to two seconds', () => {
    const { to } = setUp(snapshot(1), timed(2, [27, 27]), timed(3, [25, 25]), timed(4, [40, 40]));
    expect(to({ time: 25_000 }).index).toBe(3);
    expect(setUp(snapshot(1), timed(2, [26, 26]), timed(3, [24, 24])).to({ time: 24_000 }).index).toBe(3);
  });

  test('leaves no doubt about a write with wide bounds that follows a write after that time', () => {
    const { to } = setUp(
      snapshot(1, { mark: { earliest: 26_000, time: 26_000 } }),
      snapshot(0),
      timed(1, [25, 25]),
      timed(2, [0, 40]),
    );
    expect(to({ time: 25_000 }).index).toBe(1);
  });

  test('is refused if a record far after that time is in a file before it', () => {
    const { to } = setUp(snapshot(1), timed(2, [90, 90], [20, 20]), timed(4, [21, 21]), timed(5, [40, 40]));
    expect(() => to({ time: 25_000 })).toThrow(between(101, 104));
  });

  test.each([
    ['the next file', () => [timed(7, [30, 30]), timed(8, [40, 40])], 107],
    ['the last file', () => [], 106],
  ])('is refused for a wrong clock if a file after that time precedes one before it, up to %s', (_, later, last) => {
    const early = [
      snapshot(1),
      timed(2, [20, 20]),
      timed(3, [90, 90]),
      timed(4, [91, 91]),
      timed(5, [21, 21], [22, 22]),
    ];
    const { store, to } = setUp(...early, snapshot(6, { mark: { time: 26_000 } }), ...later());
    expect(() => to({ time: 25_000 })).toThrow(
      `${between(102, last)}The times of those writes are not known exactly: a clock was wrong.`,
    );
    expect(store.count(/^read/)).toBe(0);
  });

  test('is not refused because a snapshot has a later time than the file that ends at its entry', () => {
    const { to } = setUp(snapshot(1), log(2, 2), snapshot(2, { mark: { earliest: 90_000, time: 90_000 } }), log(3, 3));
    expect(to({ time: 25_000 }).index).toBe(2);
  });
});
