import { dirname } from 'node:path';
import { describe, expect, test, vi } from 'vitest';
import { hex } from '../../../../../src/base/util/bytes/hex.js';
import type { MemberConfig } from '../../../../../src/store/server/config.js';
import { inspect } from '../../../../../src/store/server/data-dir/inspect.js';
import { lockFolder, writeMarker } from '../../../../../src/store/server/data-dir/markers.js';
import { importEtcdData } from '../../../../../src/store/server/start/import/index.js';
import { WalError } from '../../../../../src/store/storage/wal/index.js';
import { databaseOf } from '../database.js';
import type { Host } from '../host.js';
import { errorWith, FIRST_SEGMENT, LOG_DIR, STORE_DIR, thrownBy } from '../host.js';
import { flagsOf, idOf, OWN } from '../members.js';
import { DB, etcd36At, etcdHost, SNAP_DIR } from './etcd-files.js';
import { changed, filesOf, keptAs } from './support.js';

const WORK = '/d/member/importing';
const CALLER = { caller: 'store/server/start/import/index.ts' };
const UNTOUCHED = "cannot import etcd's data directory /d, which is left as it is";

function runImport(host: Host, more: Partial<MemberConfig> = {}): void {
  host.run(importEtcdData(host.env, flagsOf({ importEtcdData: true, ...more })));
}

/** Calls `fn` once, before the first call that begins with these words. */
function onceAt(host: Host, words: string, fn: () => void): void {
  let isDone = false;
  host.onFolderCall((call) => {
    if (isDone || !call.startsWith(words)) return;
    isDone = true;
    fn();
  });
}

function failAt(host: Host, words: string, err = errorWith('EIO')): void {
  onceAt(host, words, () => {
    throw err;
  });
}

function folderCalls(host: Host): string[] {
  const calls: string[] = [];
  host.onFolderCall((call) => calls.push(call));
  return calls;
}

function expectImported(host: Host, etcd: ReturnType<typeof filesOf>, walDir = ''): void {
  const promise = { metadata: OWN, term: 2, vote: idOf('b') };
  const files = { marker: 'imported', unfinished: null, hasStore: true, logOwner: OWN, promise };
  expect(inspect(host.disk, { dataDir: '/d', walDir })).toMatchObject(files);
  expect(changed(keptAs(etcd), filesOf(host.disk))).toEqual([]);
  expect(host.read('/d/member/wal.path')).toBe(walDir === '' ? null : `${walDir}\n`);
  expect([WORK, `${walDir || LOG_DIR}/importing`].filter((dir) => host.disk.isDirectory(dir))).toEqual([]);
}

describe('an import', () => {
  test.each(['', '/log'])("puts Keel's files in place for good, and keeps etcd's, with --wal-dir=%s", (walDir) => {
    const dir = walDir || LOG_DIR;
    const host = etcdHost(undefined, undefined, dir);
    for (const name of ['0.tmp', '1.wal.broken']) host.write(`${dir}/${name}`, 'of etcd');
    host.write(`${dir}/empty.tmp`);
    const etcd = filesOf(host.disk);
    host.write(`${dir}/notes.wal.txt`, 'of the operator');
    host.write('/d/member/backup.history', 'of an earlier try');
    runImport(host, { walDir });
    host.restart();
    expectImported(host, etcd, walDir);
    expect([host.read(`${dir}/notes.wal.txt`), host.read('/d/member/backup.history')]).toEqual([
      'of the operator',
      null,
    ]);
  });

  // The simulated disk makes both ends of a rename durable with either folder. A real one may keep the removal alone.
  test('syncs its own folders before the switch, and after each move the target folder before the source', () => {
    const host = etcdHost();
    const calls = folderCalls(host);
    runImport(host);
    const first = calls.indexOf(`rename ${SNAP_DIR} ${SNAP_DIR}.before-import`);
    const prepared = calls.slice(calls.indexOf(`mkdirp ${LOG_DIR}/importing/etcd`), first);
    for (const dir of ['/d', '/d/member', LOG_DIR, `${LOG_DIR}/importing`])
      expect(prepared).toContain(`fsyncDir ${dir}`);
    const moves = [
      [SNAP_DIR, `${SNAP_DIR}.before-import`],
      [`${WORK}/snap`, SNAP_DIR],
      [`${LOG_DIR}/${FIRST_SEGMENT}`, `${LOG_DIR}/importing/etcd/${FIRST_SEGMENT}`],
      [`${LOG_DIR}/importing/etcd`, `${LOG_DIR}/wal.before-import`],
      [`${LOG_DIR}/importing/${FIRST_SEGMENT}`, `${LOG_DIR}/${FIRST_SEGMENT}`],
      [`${WORK}/wal.synced`, '/d/member/wal.synced'],
      [`${WORK}/keel`, STORE_DIR],
    ] as const;
    const expected = moves.flatMap(([from, to]) => [
      `rename ${from} ${to}`,
      `fsyncDir ${dirname(to)}`,
      `fsyncDir ${dirname(from)}`,
    ]);
    expect(calls.slice(first, first + expected.length)).toEqual(expected);
  });

  test('begins anew after one that has not reached the switch, and keeps its lock meanwhile', () => {
    const host = etcdHost();
    const etcd = filesOf(host.disk);
    for (const path of [`${WORK}/keel/half`, `${LOG_DIR}/importing/${FIRST_SEGMENT}`]) host.write(path, 'old');
    const locks: string[] = [];
    onceAt(host, `rename ${SNAP_DIR} `, () => locks.push(...host.disk.list(`${WORK}/lock`)));
    runImport(host);
    expectImported(host, etcd);
    expect([host.read(`${STORE_DIR}/half`), locks]).toEqual([null, ['LOCK']]);
  });

  test('does nothing if another process has finished it, or if the start is refused by now', () => {
    const host = etcdHost();
    runImport(host, { importEtcdData: false });
    expect(host.disk.list('/d/member')).toEqual(['snap', 'wal']);
    runImport(host);
    const calls = folderCalls(host);
    runImport(host);
    expect(calls.filter((call) => call.startsWith('rename'))).toEqual([]);
  });

  test("does nothing if the directory has become Keel's own", () => {
    const host = etcdHost();
    writeMarker(host.disk, SNAP_DIR, 'own');
    runImport(host);
    expect(host.disk.list('/d/member')).toEqual(['snap', 'wal']);
  });
});

describe('an import that fails amid its switch', () => {
  test.each([`${WORK}/snap`, `${LOG_DIR}/${FIRST_SEGMENT}`, `${LOG_DIR}/importing/${FIRST_SEGMENT}`, `${WORK}/keel`])(
    'before it moves %s is finished without the flag',
    (path) => {
      const host = etcdHost();
      const etcd = filesOf(host.disk);
      failAt(host, `rename ${path} `);
      expect(() => runImport(host)).toThrow("cannot import etcd's data directory /d: EIO");
      const calls = folderCalls(host);
      runImport(host, { importEtcdData: false });
      expectImported(host, etcd);
      expect(host.logged('finishing an interrupted import')).toEqual([{ ...CALLER, 'data-dir': '/d' }]);
      // The earlier process may have renamed a file without a sync.
      const synced = calls.slice(
        0,
        calls.findIndex((call) => call.startsWith('rename')),
      );
      for (const dir of ['/d/member', WORK, LOG_DIR]) expect(synced).toContain(`fsyncDir ${dir}`);
    },
  );

  test('is not finished with another --wal-dir, unless all files are in place', () => {
    const host = etcdHost();
    failAt(host, `rename ${WORK}/keel `);
    failAt(host, `removeTree ${WORK}/lock`);
    expect(() => runImport(host)).toThrow('EIO');
    expect(() => runImport(host, { walDir: '/log' })).toThrow(
      "/log is not the log's directory with which the import began",
    );
    expect(() => runImport(host)).toThrow('EIO');
    runImport(host, { walDir: '/log' });
    expect(host.disk.isDirectory(WORK)).toBe(false);
  });
});

describe('an import is refused', () => {
  test('while another process imports, whose files stay', () => {
    const host = etcdHost();
    lockFolder(host.disk, WORK);
    expect(() => runImport(host)).toThrow(`${UNTOUCHED}: another process is importing it`);
    expect(host.disk.list(WORK)).toEqual(['lock']);
  });

  test.each<[string, (host: Host) => void]>([
    ['etcd is still running on it', (host) => host.disk.locked.add(`${LOG_DIR}/${FIRST_SEGMENT}`)],
    [
      'etcd has run on it meanwhile; start Keel again',
      (host) => host.write(DB, databaseOf(etcd36At(6)).fill(1, 4000, 4001)),
    ],
  ])('after the conversion if %s', (text, meanwhile) => {
    const host = etcdHost();
    onceAt(host, `mkdirp ${WORK}/snap`, () => meanwhile(host));
    expect(() => runImport(host)).toThrow(`${UNTOUCHED}: ${text}`);
    expect([host.disk.list('/d/member'), host.disk.list(LOG_DIR)]).toEqual([['snap', 'wal'], [FIRST_SEGMENT]]);
  });

  test.each([
    [errorWith('EXDEV'), /^: a mount point is in the way \(EXDEV\); mount the volume/],
    [new WalError('ERR_WAL_IO', 'the disk is full', LOG_DIR), /^: [^:]*: the disk is full$/],
    [
      new WalError('ERR_WAL_ROT', 'a bad record', LOG_DIR),
      /^: it is damaged: .*a bad record\. If etcd still starts on it/,
    ],
  ])('with the cause and the way out of %s', (cause, text) => {
    const host = etcdHost();
    vi.spyOn(host.disk, 'free').mockImplementation(() => {
      throw cause;
    });
    const err = thrownBy(() => runImport(host));
    expect(err.message.replace(UNTOUCHED, '')).toMatch(text);
    expect(err.cause).toBe(cause);
  });
});

describe('the log lines of an import', () => {
  test('say what it has found, and where the files of etcd are', () => {
    const host = etcdHost();
    host.pass(5000);
    onceAt(host, `rename ${SNAP_DIR} `, () => vi.spyOn(host.env.clock, 'now').mockReturnValue(6500));
    runImport(host);
    expect(host.logged("importing etcd's data")).toEqual([{ ...CALLER, 'data-dir': '/d', 'wal-dir': LOG_DIR }]);
    const ids = { 'local-member-id': hex(OWN.nodeId), 'cluster-id': hex(OWN.clusterId), vote: hex(idOf('b')) };
    const state = { 'cluster-version': '', term: 2, 'applied-index': 5, 'last-index': 7, bytes: expect.any(Number) };
    expect(host.logged("checked etcd's data")).toEqual([{ ...CALLER, ...ids, ...state }]);
    const kept = [`${SNAP_DIR}.before-import`, `${LOG_DIR}/wal.before-import`];
    expect(host.logged("imported etcd's data")).toEqual([{ ...CALLER, kept, took: '1.5s' }]);
    expect(host.logged("import of etcd's data is in progress")).toEqual([]);
  });

  test('name a downgrade that is in progress', () => {
    const cluster = [
      ['clusterVersion', '3.6.0'],
      ['downgrade', '{"target-version":"3.5.0","enabled":true}'],
    ] as const;
    const host = etcdHost({ ...etcd36At(5), cluster });
    runImport(host);
    expect(host.logged("checked etcd's data")).toMatchObject([
      { 'cluster-version': '3.6.0', 'downgrade-in-progress-to': '3.5.0' },
    ]);
  });

  test('show the progress of each step once 2 s have passed', () => {
    // The file has 8 pages of 4 KiB, and each of its two rows is as large as a page.
    const host = etcdHost({ alarm: ['a', 'b'].map((key) => [key, Buffer.alloc(4095)]) });
    const now = vi.spyOn(host.env.clock, 'now').mockReturnValue(0);
    onceAt(host, `removeTree ${LOG_DIR}/importing`, () => now.mockReturnValue(2000));
    onceAt(host, `mkdirp ${WORK}/keel`, () => now.mockReturnValue(4000));
    runImport(host);
    expect(host.logged("import of etcd's data is in progress")).toEqual([
      { ...CALLER, step: 'check', percent: 12 },
      { ...CALLER, step: 'write', percent: 49 },
    ]);
  });
});
