import { describe, expect, test } from 'vitest';
import { hex } from '../../../../src/base/util/bytes/hex.js';
import type { Files } from '../../../../src/store/server/data-dir/inspect.js';
import { decideOn, NO_FILES, OWN_FILES, STORE } from './fixed-facts.js';
import { OWN } from './members.js';

const IMPORTS = { importEtcdData: true };
const UNLOCKED = { isLocked: false };
const OWN_NAME = `member ${hex(OWN.nodeId)} of cluster ${hex(OWN.clusterId)}`;
const FOREIGN = { nodeId: 0xf1n, clusterId: 0xc1n };
const noted = (part: 'log' | 'store') => ({ part, file: 'file', offset: -1, reason: 'reason' });

describe('a directory on which another program has worked', () => {
  test.each([
    ['', 'empty /d and run "keelutl snapshot restore" again'],
    ['/w', 'empty /d and /w and run "keelutl snapshot restore" again'],
  ])('is refused while a restore is unfinished (--wal-dir=%s)', (walDir, wayOut) => {
    expect(decideOn({ ...NO_FILES, unfinished: 'restore' }, {}, { walDir })).toContain(wayOut);
  });

  test.each<[Partial<Files>, string]>([
    [{ hasOwnFiles: true }, 'move /d/member/keel, /d/member/wal.synced elsewhere'],
    [{ unfinished: 'import', kept: ['/k'] }, 'move /d/member/keel, /d/member/wal.synced, /d/member/importing, /k else'],
  ])('is refused if etcd has run beside %j, and the refusal lists the files of Keel', (files, wayOut) => {
    const refusal = decideOn({ ...NO_FILES, etcd: 'used', ...files }, {}, IMPORTS);
    expect(refusal).toContain('/d holds the data of both Keel and etcd');
    expect(refusal).toContain(wayOut);
  });

  test.each(['none', 'unused'] as const)(
    "has its import finished without the flag if etcd's database is %s",
    (etcd) => {
      expect(decideOn({ ...NO_FILES, etcd, unfinished: 'import' })).toEqual({ kind: 'import' });
    },
  );

  test.each<[string, Partial<Files>, string]>([
    ["etcd's database", { etcd: 'used' }, 'import'],
    ['the database of an etcd that never served', { etcd: 'unused' }, 'import'],
    ["only a log in etcd's place", { hasLog: true }, 'import'],
    ['nothing', {}, 'lock'],
    ["a log beside Keel's store", { hasLog: true, hasOwnFiles: true }, 'lock'],
    ["a log beside Keel's marker", { hasLog: true, marker: 'imported' }, 'lock'],
    ["Keel's store and the database of an etcd that failed to start", { etcd: 'unused', hasOwnFiles: true }, 'lock'],
  ])('with --import-etcd-data and %s (%j) leads to "%s"', (_, files, kind) => {
    expect(decideOn({ ...NO_FILES, ...files }, UNLOCKED, IMPORTS)).toEqual({ kind });
  });

  test('is not imported over the files that an earlier import has kept', () => {
    expect(decideOn({ ...NO_FILES, etcd: 'used', kept: ['/k1', '/k2'] }, {}, IMPORTS)).toMatch(
      /directory \/d, which is left as it is: an earlier import has left etcd's files in \/k1 and \/k2; put them back/,
    );
  });

  test.each(['used', 'unused'] as const)("is refused without the flag if etcd's database is %s", (etcd) => {
    expect(decideOn({ ...NO_FILES, etcd })).toMatch(/^\/d holds a database of etcd .* add --import-etcd-data/);
  });
});

test('a member whose state differed from its cluster is refused with the text of its note', () => {
  expect(decideOn({ ...OWN_FILES, differs: 'empty it' })).toBe('/d/member/state.differs: empty it');
});

describe('the folder of the log', () => {
  const walDir = { last: '/old', isLeftThere: false, isInStore: false };
  const withWalDir = (files: Files, more = {}) =>
    decideOn({ ...files, walDir: { ...walDir, ...more } }, UNLOCKED, { walDir: '/w', ...IMPORTS });
  const noLog = { ...OWN_FILES, hasLog: false, logOwner: null };

  test.each([
    [{ ...OWN, nodeId: 0xf1n }, `member f1 of cluster ${hex(OWN.clusterId)}`],
    [{ ...OWN, clusterId: 0xc1n }, `member ${hex(OWN.nodeId)} of cluster c1`],
  ])('is refused before the lock is taken if its log has another owner (%#)', (logOwner, name) => {
    expect(decideOn({ ...OWN_FILES, logOwner }, UNLOCKED)).toContain(
      `/d/member/wal holds the log of ${name}, but /d belongs to ${OWN_NAME}; correct --wal-dir`,
    );
  });

  test('must not be within the store', () => {
    expect(withWalDir(OWN_FILES, { isInStore: true })).toContain('--wal-dir=/w is within the store');
  });

  test.each([
    [null, 'a log'],
    [FOREIGN, 'the log of member f1 of cluster c1'],
  ])('must not hold a log beside an empty data directory (%#)', (logOwner, what) => {
    expect(withWalDir({ ...NO_FILES, hasLog: true, logOwner })).toContain(`/w holds ${what}, but /d has no data`);
  });

  test('is refused if the log is still where the last start had it', () => {
    expect(withWalDir(noLog, { isLeftThere: true })).toContain('is in /old, not in /w; give --wal-dir=/old');
  });

  test.each([null, noted('store')])('is refused if it is empty, since its disk may be missing (%#)', (note) => {
    expect(withWalDir({ ...noLog, noted: note })).toMatch(
      /^\/w holds no log, and that of \/d was last in \/old; mount its disk.* empty file \/d\/member\/log\.damaged /,
    );
  });

  test.each<[string, Files]>([
    ["it holds the member's log", OWN_FILES],
    ['the member is new', NO_FILES],
    ['a note says that the log is lost', { ...noLog, noted: noted('log') }],
    ['a repair has set the log aside', { ...noLog, unfinished: 'repair' }],
  ])('is accepted if %s', (_, files) => {
    expect(withWalDir(files)).toEqual({ kind: 'lock' });
  });
});

describe('the store', () => {
  test.each<[string, Partial<Files>]>([
    ['there is one', { hasStore: true }],
    ['there is a log', { hasLog: true }],
    ['there is the mark of a log', { promise: OWN_FILES.promise }],
    ['there is a note of damage', { noted: noted('store') }],
  ])('is opened if %s', (_, files) => {
    expect(decideOn({ ...NO_FILES, ...files })).toEqual({ kind: 'open-store' });
  });

  test('is not created in an empty directory before the peers are asked', () => {
    expect(decideOn(NO_FILES)).toEqual({ kind: 'ask' });
  });

  test.each<[string, Partial<Files>]>([
    ['log', { promise: null }],
    ['mark', { logOwner: null }],
  ])('is refused if the %s names another owner', (_, files) => {
    expect(decideOn({ ...OWN_FILES, ...files }, { store: { ...STORE, owner: FOREIGN } })).toContain(
      `holds the log of ${OWN_NAME}, but /d belongs to member f1 of cluster c1`,
    );
  });

  test('of a newer cluster version is refused', () => {
    expect(decideOn(OWN_FILES, { store: { ...STORE, version: '3.8.0' } })).toMatch(
      /^invalid downgrade; .* 3\.7\.\d+ < 3\.8\.0; .*keelctl downgrade enable/,
    );
  });

  test.each([{}, { version: '3.6.0' }, { version: null }, { owner: null }])(
    'with %j is followed by the log',
    (more) => {
      expect(decideOn(OWN_FILES, { store: { ...STORE, ...more } })).toEqual({ kind: 'open-log' });
    },
  );

  test('without a log and a mark is refused if it has data, and counts as empty if it has none', () => {
    const files = { ...NO_FILES, hasStore: true };
    expect(decideOn(files, { store: STORE })).toMatch(/^\/d\/member\/wal is missing, .* at index 9; put it back/);
    expect(decideOn(files, { store: { ...STORE, applied: 0, owner: null } })).toEqual({ kind: 'ask' });
  });

  test('is never opened with a missing log that nobody has reported as damage', () => {
    expect(() => decideOn({ ...OWN_FILES, hasLog: false }, { store: STORE })).toThrow('was not reported as damage');
  });
});
