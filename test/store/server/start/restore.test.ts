import { describe, expect, test } from 'vitest';
import { hex } from '../../../../src/base/util/bytes/hex.js';
import { ConfChange } from '../../../../src/base/wire/index.js';
import { jumpOrigin } from '../../../../src/store/mvcc/skips.js';
import { inspect } from '../../../../src/store/server/data-dir/inspect.js';
import { lockDataDir, writeMarker } from '../../../../src/store/server/data-dir/markers.js';
import { clusterIdOf } from '../../../../src/store/server/ids.js';
import type { Restored, RestoreOptions } from '../../../../src/store/server/start/restore.js';
import { beginRestore, mustBeEmpty, restoreMember } from '../../../../src/store/server/start/restore.js';
import { parseConfState } from '../../../../src/store/server/state/conf-changes.js';
import { MemberRecord } from '../../../../src/store/server/state/member-record.js';
import { Bucket } from '../../../../src/store/storage/backend/index.js';
import { fileStatus } from '../../../../src/store/storage/bbolt/index.js';
import { scanForeignLog, Wal } from '../../../../src/store/storage/wal/index.js';
import { readerOf } from '../../storage/bbolt/support.js';
import type { Buckets, Row } from './database.js';
import { databaseOf, putAt, revisionKey } from './database.js';
import { errorWith, FIRST_SEGMENT, Host, LOG_DIR, MARK, STORE_DIR, thrownBy } from './host.js';
import { flagsOf, idOf, idsOf, urlsOf } from './members.js';

const KEYS: Buckets = { key: [putAt(2), putAt(5)] };
const NOT_EMPTY = 'data-dir "/d" not empty or could not be read';
const SCHEDULED = Buffer.from('scheduledCompactRev');

function restore(host: Host, more: Partial<RestoreOptions> = {}, buckets = KEYS): Restored {
  const options = { ...flagsOf({ name: more.name ?? 'a' }), bumpRevision: 0, ...more };
  return host.wait<Restored>((cb) => restoreMember(host.env, options, readerOf(databaseOf(buckets)), cb));
}

/** Creates files, and folders for the paths that end in a slash. */
function hostWith(paths: readonly string[]): Host {
  const host = new Host();
  for (const path of paths) {
    if (path.endsWith('/')) host.disk.mkdirp(path);
    else host.write(path, 'data');
  }
  return host;
}

describe('a restored member', () => {
  test("has the file's keys and the new members, but nothing of the old cluster, also after a power cut", () => {
    const host = new Host();
    const old: Row[] = [['1', 'old']];
    const restored = restore(host, {}, { ...KEYS, members: old, members_removed: old, cluster: old, other: old });
    const members = [...'abc'].map((name) => new MemberRecord(idOf(name), urlsOf(name), false, name));
    expect(restored).toMatchObject({ memberId: idOf('a'), members, revision: 5, skipped: ['other'] });
    host.restart();
    expect(host.disk.list('/d')).toEqual(['member']);
    expect(inspect(host.disk, { dataDir: '/d' })).toMatchObject({ marker: 'own', unfinished: null });
    const store = host.openStore();
    expect(store.owner).toEqual({ memberId: idOf('a'), clusterId: restored.clusterId });
    expect([store.appliedIndex, store.appliedTerm]).toEqual([3, 1]);
    expect(parseConfState(store.confState)).toEqual({ voters: idsOf('abc'), learners: [] });
    expect(store.get(Bucket.key, revisionKey(5))).toEqual(putAt(5)[1]);
    expect(store.get(Bucket.meta, SCHEDULED)).toBeUndefined();
    for (const one of members) expect(String(store.get(Bucket.members, Buffer.from(hex(one.id))))).toBe(one.json());
    for (const bucket of [Bucket.members, Bucket.membersRemoved, Bucket.cluster])
      expect(store.get(bucket, Buffer.from('1'))).toBeUndefined();
    // These are the keys, the members, and the rows of the index, the term and the configuration.
    expect(store.rowCount).toBe(2 + 3 + 3);
  });

  test('has a log that adds each member, with a vote for the first one, in the folder of --wal-dir', () => {
    const host = new Host();
    const { clusterId } = restore(host, { name: 'b', walDir: '/log' });
    expect(host.read('/d/member/wal.path')).toBe('/log\n');
    const metadata = { nodeId: idOf('b'), clusterId };
    expect(Wal.promise(host.disk, '/log', MARK)).toEqual({ metadata, term: 1, vote: idOf('a') });
    const log = Wal.open(host.disk, '/log', { index: 3, term: 1 }, { markFile: MARK });
    expect(log.hardState).toEqual({ term: 1, vote: idOf('a'), commit: 3 });
    const added: bigint[] = [];
    scanForeignLog(host.disk, '/log', { entry: ({ data }) => added.push(ConfChange.decode(data).nodeId) });
    expect(added).toEqual(idsOf('abc'));
    expect(log.snapshots.at(-1)).toMatchObject({
      index: 3,
      term: 1,
      confState: { voters: idsOf('abc'), learners: [] },
    });
  });

  test("has a cluster ID that follows from the members, the file's hash and the revision", () => {
    const buckets: Buckets = { ...KEYS, other: [['a', 'b']] };
    const { hash } = fileStatus(readerOf(databaseOf(buckets)));
    const { clusterId } = restore(new Host(), { bumpRevision: 10 }, buckets);
    expect(clusterId).toBe(clusterIdOf([...idsOf('abc'), BigInt(hash), 15n]));
  });

  test('has a bumped revision as its newest one, and compacts up to it', () => {
    const host = new Host();
    expect(restore(host, { bumpRevision: 1 }).revision).toBe(6);
    const store = host.openStore();
    expect([store.get(Bucket.key, revisionKey(6))?.length, store.get(Bucket.meta, SCHEDULED)]).toEqual([
      0,
      revisionKey(6),
    ]);
    expect(store.rowCount).toBe(3 + 3 + 4);
  });

  test('skips revisions by default, and keeps the history', () => {
    const host = new Host();
    expect(restore(host, { bumpRevision: undefined }).revision).toBe(1_000_000_005);
    const store = host.openStore();
    expect(jumpOrigin(store.get(Bucket.key, revisionKey(1_000_000_005))!)).toBe(5);
    expect(store.get(Bucket.meta, SCHEDULED)).toBeUndefined();
  });

  test('shares its cluster ID only with members that have the same jump', () => {
    const idWith = (name: string, bumpRevision?: number) => restore(new Host(), { name, bumpRevision }).clusterId;
    expect(idWith('b')).toBe(idWith('a'));
    expect(new Set([undefined, 0, 5, 1_000_000_000].map((bump) => idWith('a', bump))).size).toBe(4);
  });

  test('may come from a cluster that had members but no keys', () => {
    expect(restore(new Host(), {}, { members: [['1', '{}']] }).revision).toBe(0);
  });
});

describe('a restore', () => {
  test('reports the bytes that it has checked, and then those that it has written', () => {
    const told: string[] = [];
    const members: Row[] = [
      ['1', 'four'],
      ['22', 'three'],
    ];
    restore(new Host(), { onProgress: (...args) => told.push(args.join(' ')) }, { members });
    expect(told).toEqual(['check 5 12288', 'check 12 12288', 'write 5 12', 'write 12 12']);
  });

  test('makes the name of the store durable before it removes the folder that keeps members out', () => {
    const host = new Host();
    const calls: string[] = [];
    host.onFolderCall((call) => calls.push(call));
    restore(host);
    expect(calls.slice(-4)).toEqual([
      `rename /d/member.restoring/keel ${STORE_DIR}`,
      'fsyncDir /d/member',
      'removeTree /d/member.restoring',
      'fsyncDir /d',
    ]);
    expect(() => lockDataDir(host.disk, { dataDir: '/d' })).not.toThrow();
  });

  const badLeases: Row[] = [
    ['a', ''],
    ['b', ''],
  ];
  test.each<[string, Buckets, Partial<RestoreOptions>, string]>([
    ['of an etcd that never served', { alarm: [['a', '']] }, {}, 'neither keys nor members'],
    ['with rows that no member can read', { ...KEYS, lease: badLeases }, {}, "not a lease's id: 61"],
    ['of a newer etcd', { lease: badLeases, meta: [['storageVersion', '3.9.0']] }, {}, 'storage version 3.9.0'],
    ['whose revision cannot be bumped so far', KEYS, { bumpRevision: 2 ** 53 - 5 }, 'beyond 2^53: 9007199254740992'],
    ['for a member that is not listed', KEYS, { name: 'z' }, `couldn't find local name "z"`],
  ])('refuses a file %s, and leaves nothing behind', (_, buckets, options, text) => {
    const host = new Host();
    expect(() => restore(host, options, buckets)).toThrow(text);
    expect(host.disk.list('/')).toEqual([]);
  });

  test('that fails removes what it has written, keeps members out, and can be repeated', () => {
    const host = new Host();
    let isBroken = true;
    host.onFolderCall((call) => {
      if (isBroken && call.endsWith(` ${STORE_DIR}`)) throw errorWith('EIO');
    });
    expect(() => restore(host, { walDir: '/log' })).toThrow('EIO');
    const left = ['/d/member.restoring', '/d/member', '/log'].map((dir) => host.disk.list(dir));
    expect(left).toEqual([[], ['lock', 'snap'], ['lock']]);
    expect(inspect(host.disk, { dataDir: '/d' }).unfinished).toBe('restore');
    isBroken = false;
    expect(restore(host, { walDir: '/log' }).revision).toBe(5);
  });

  test('reports a log that cannot be written', () => {
    const host = new Host();
    const onProgress = (): void => host.disk.inject({ kind: 'sync-error', path: (path) => path.endsWith('.wal') });
    expect(() => restore(host, { onProgress })).toThrow('EIO');
    expect(inspect(host.disk, { dataDir: '/d' })).toMatchObject({ unfinished: 'restore', hasLog: false });
  });

  test('drops the half-built store of an interrupted one', () => {
    const host = hostWith(['/d/member.restoring/keel/half']);
    restore(host);
    expect(host.disk.list(STORE_DIR)).not.toContain('half');
  });

  test.each(['checks its file', 'writes', 'has finished'])(
    'leaves the marker that stops etcd, if a second restore gives up while the first one %s',
    (moment) => {
      const host = new Host();
      let takeBack = beginRestore(host.env, '/d');
      const giveUp = (): void => {
        takeBack();
        takeBack = () => {};
      };
      const onProgress: RestoreOptions['onProgress'] = (step) => {
        if (step === 'write' && moment === 'writes') giveUp();
        // This is all that is left of a race in which the second restore has removed the marker just after its look at the directory.
        if (step === 'check' && moment === 'checks its file') host.disk.removeTree('/d/member/snap');
      };
      restore(host, { onProgress });
      giveUp();
      expect(inspect(host.disk, { dataDir: '/d' })).toMatchObject({ marker: 'own', unfinished: null });
    },
  );

  test('keeps the files of another restore that has finished while it checked its file', () => {
    const host = new Host();
    const files = [`${STORE_DIR}/KEEL`, `${LOG_DIR}/${FIRST_SEGMENT}`, MARK];
    const onProgress = (): void => {
      for (const path of files) host.write(path, 'theirs');
    };
    expect(() => restore(host, { onProgress })).toThrow(NOT_EMPTY);
    expect(files.map((path) => host.read(path))).toEqual(['theirs', 'theirs', 'theirs']);
  });
});

describe('the beginning of a restore', () => {
  test('keeps Keel and etcd out, also after a power cut', () => {
    const host = new Host();
    beginRestore(host.env, '/d');
    host.restart();
    expect(inspect(host.disk, { dataDir: '/d' })).toMatchObject({ unfinished: 'restore', marker: 'own' });
  });

  test('is taken back without the folders that were there before, or that others have filled', () => {
    const host = hostWith(['/d/']);
    beginRestore(host.env, '/d')();
    expect([host.disk.list('/'), host.disk.list('/d')]).toEqual([['d'], []]);
    const takeBack = beginRestore(host.env, '/e');
    host.write('/e/theirs');
    takeBack();
    expect(host.disk.list('/e')).toEqual(['theirs']);
  });
});

describe('the folders of a restore', () => {
  const interrupted = ['/d/member.restoring/keel/half', '/d/member/lock'];

  test.each([
    ['are missing', []],
    ['are new disks', ['/d/lost+found/', `${LOG_DIR}/lost+found/`, '/log/lost+found/']],
    ['hold an interrupted restore', [...interrupted, '/d/member/snap/db.new', '/log/lock/LOCK']],
  ])('count as empty if they %s', (_, paths) => {
    expect(() => mustBeEmpty(hostWith(paths).env, '/d', '/log')).not.toThrow();
  });

  test.each([
    [['/d']],
    [['/d/file']],
    [['/d/lost+found/', '/d/member/']],
    [[`${LOG_DIR}/${FIRST_SEGMENT}`]],
    [[`${LOG_DIR}/`, '/d/member/lock']],
    [[...interrupted, MARK]],
  ])('are refused with %j', (paths) => {
    expect(thrownBy(() => mustBeEmpty(hostWith(paths).env, '/d')).message).toBe(NOT_EMPTY);
  });

  test('may hold the marker of an interrupted restore, but no other file in its place', () => {
    const host = hostWith(interrupted);
    writeMarker(host.disk, '/d/member/snap', 'own');
    mustBeEmpty(host.env, '/d');
    for (const content of ['a database', '']) {
      host.write('/d/member/snap/db', content);
      expect(() => mustBeEmpty(host.env, '/d')).toThrow(NOT_EMPTY);
    }
  });

  test.each([[['/log/file', '/log/lock/']], [['/log']]])(
    'include that of --wal-dir, which is refused with %j',
    (paths) => {
      expect(() => restore(hostWith(paths), { walDir: '/log' })).toThrow('wal-dir "/log" exists');
    },
  );

  test('are refused if an empty file has the name of one', () => {
    const host = new Host();
    host.write('/d');
    expect(() => mustBeEmpty(host.env, '/d')).toThrow(NOT_EMPTY);
    expect(() => mustBeEmpty(host.env, '/e', '/d')).toThrow('wal-dir "/d" exists');
  });
});
