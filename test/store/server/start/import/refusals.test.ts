import { describe, expect, test } from 'vitest';
import { Entry, EntryType, V2Request } from '../../../../../src/base/wire/index.js';
import { SimCluster } from '../../../../../src/sim/env/cluster.js';
import { ioError } from '../../../../../src/sim/env/disk/disk.js';
import type { SimNode } from '../../../../../src/sim/env/node.js';
import type { MemberConfig } from '../../../../../src/store/server/index.js';
import { asInRaft, membershipOf, v2Keys } from '../../../../../src/store/server/start/import/etcd-members.js';
import { MemberRecord } from '../../../../../src/store/server/state/member-record.js';
import { DiskHarness } from '../../../../sim/support/disk-harness.js';
import { NO_DEADLINE, Serving } from '../../requests/members-support.js';
import type { Files } from './support.js';
import { asEtcd, changed, filesOf, importUntil, putFiles } from './support.js';

const DB = '/m1/member/snap/db';
const tuning = { walSegmentBytes: 4096 };

/** The directories of one member at two times, with a snapshot of its log between them. */
function history(walDir = ''): { old: Files; now: Files; revision: number } {
  const harness = new DiskHarness({ seed: 3, size: 1, config: { walDir, maxWals: 100 }, tuning });
  const [old, now] = [300, 1500].map((ms) => {
    harness.start();
    harness.load(ms);
    harness.cluster.run(200);
    harness.nodes[0]!.crash('process');
    return asEtcd(harness.cluster, harness.nodes[0]!);
  });
  return { old: old!, now: now!, revision: Math.max(...harness.acked.values()) };
}

function machine(files: Files, config: Partial<MemberConfig> = {}): { cluster: SimCluster; node: SimNode } {
  const cluster = new SimCluster({ seed: 1, size: 1, config: { importEtcdData: true, ...config }, tuning });
  putFiles(cluster.nodes[0]!.disk, files);
  return { cluster, node: cluster.nodes[0]! };
}

/** @returns the error of a start; empty if the member serves */
function start({ cluster, node }: ReturnType<typeof machine>): string {
  node.start();
  cluster.run(30_000, () => node.ready || !node.up);
  return node.failure?.message ?? '';
}

describe('a data directory is refused and left as it is', () => {
  const { old, now } = history();
  const segments = [...now.keys()].filter((path) => path.endsWith('.wal'));
  const without = (...paths: string[]): Files => new Map([...now].filter(([path]) => !paths.includes(path)));
  const withDb = (change: (db: Buffer) => Buffer): Files => new Map(now).set(DB, change(Buffer.from(now.get(DB)!)));
  const cases: [string, RegExp, Files, ((node: SimNode) => void)?][] = [
    ['without the flag', /add --import-etcd-data/, now, (node) => node.configure({ importEtcdData: false })],
    ['while etcd locks its database', /etcd is still running/, now, (node) => node.disk.locked.add(DB)],
    ['while etcd locks its log', /etcd is still running/, now, (node) => node.disk.locked.add(segments.at(-1)!)],
    ['without its log', /holds no log; give the --wal-dir/, without(...segments)],
    ['without its database', /damaged: .*snap\/db is missing/, without(DB)],
    ['without the end of its log', /damaged: .*the log ends at entry/, without(...segments.slice(-2))],
    ['with a database that is older than the log', /damaged: .*older than the log/, withDb(() => old.get(DB)!)],
    ['with a database that is cut', /damaged: .*snap\/db: the file is cut/, withDb((db) => db.subarray(0, 9000))],
    ['with a page that is lost', /damaged: .*snap\/db: page \d+/, withDb((db) => db.fill(0, 8192, 12288))],
    [
      'with a flipped bit in its log',
      /damaged: .*\.wal at byte/,
      now,
      ({ disk }) => disk.flipBit(segments[1]!, 900, 1),
    ],
    [
      'of a newer etcd',
      /it is of etcd 3\.9\.0/,
      withDb((db) => Buffer.from(db.toString('latin1').replace('storageVersion3.7', 'storageVersion3.9'), 'latin1')),
    ],
    [
      'on a disk without room for the copy',
      /needs \d+ MiB of free space in \/m1/,
      now,
      ({ disk }) => disk.configure({ capacityBytes: disk.options.capacityBytes - disk.free('') + 20_000 }),
    ],
    ['if the disk fills up meanwhile', /failure of write/, now, ({ stores }) => stores.failNext('write', 'ENOSPC')],
    [
      'beside the files that an earlier import has kept',
      /an earlier import has left/,
      new Map(now).set('/m1/member/snap.before-import/db', old.get(DB)!),
    ],
  ];

  test.each(cases)('%s', (_, text, files, prepare) => {
    const host = machine(files);
    const { disk } = host.node;
    prepare?.(host.node);
    const names = (): string[] => ['/m1', '/m1/member', '/m1/member/wal'].flatMap((dir) => disk.list(dir));
    const [before, namesBefore] = [filesOf(disk), names()];
    const error = start(host);
    expect(error).toMatch(text);
    expect(error).toContain('left as it is');
    expect([changed(before, filesOf(disk)), names()]).toEqual([[], namesBefore]);
  });

  test('if it is of another member of its cluster', () => {
    const harness = new DiskHarness({ seed: 3, tuning });
    harness.start();
    harness.load(300);
    harness.nodes[0]!.crash('process');
    const host = machine(asEtcd(harness.cluster, harness.nodes[0]!), {
      name: 'm2',
      advertisePeerUrls: ['http://m2:2380'],
    });
    expect(start(host)).toMatch(/left as it is: .*belongs to member "m1"/);
  });

  test.each([
    ['EBUSY', /left as it is: a mount point is in the way .*\/m1\/member\/snap/],
    ['EACCES', /left as it is: .*run Keel as the user that owns \/m1/],
  ])('if its folder cannot be moved (%s), with the reason in plain words', (code, text) => {
    const host = machine(now);
    const { disk } = host.node;
    const rename = disk.rename.bind(disk);
    disk.rename = (from, to) => {
      if (from === '/m1/member/snap') throw ioError(code, 'rename', from);
      rename(from, to);
    };
    expect(start(host)).toMatch(text);
    expect([changed(now, filesOf(disk)), disk.list('/m1/member')]).toEqual([[], ['snap', 'wal']]);
  });

  test('if etcd has run on it during the conversion', () => {
    const host = machine(now);
    const { cluster, node } = host;
    node.start();
    cluster.run(30_000, () => node.disk.isDirectory('/m1/member/importing/keel'));
    node.disk.flipBit(DB, 4095, 0);
    expect(start(host)).toMatch(/etcd has run on it meanwhile/);
    expect(start(host)).toBe('');
  });
});

describe('an import', () => {
  test("takes the leader's snapshot that etcd had logged but not yet put in the place of its database", () => {
    const { old, now, revision } = history();
    const files = new Map(now).set(DB, old.get(DB)!);
    const index = Number(/snapshot at entry (\d+)/.exec(start(machine(files)))?.[1]);
    const host = machine(files.set(`/m1/member/snap/${index.toString(16).padStart(16, '0')}.snap.db`, now.get(DB)!));
    expect(start(host)).toBe('');
    expect(host.node.member?.inside.mvcc.currentRev).toBe(revision);
  });

  test('that has begun to move files is finished without the flag, but only with the same --wal-dir', () => {
    const { now } = history('/log');
    for (let step = 60; ; step++) {
      const host = machine(now, { walDir: '/log', importEtcdData: false });
      importUntil(host.cluster, host.node, step, 'process');
      if (!host.node.disk.isDirectory('/m1/member/snap.before-import')) continue;
      host.node.configure({ walDir: '' });
      expect(start(host)).toMatch(/give the same --wal-dir/);
      host.node.configure({ walDir: '/log' });
      return expect(start(host)).toBe('');
    }
  });

  test("does nothing to an empty directory, or to Keel's", () => {
    const host = machine(new Map());
    for (const _ of ['empty', 'own']) {
      expect(start(host)).toBe('');
      host.node.crash('process');
    }
    expect(host.node.disk.list('/m1/member')).toEqual(['keel', 'lock', 'snap', 'wal', 'wal.identity', 'wal.synced']);
  });

  test('of a single member takes another name and address', () => {
    expect(start(machine(history().now, { name: 'pod', advertisePeerUrls: ['http://m1:12380'] }))).toBe('');
  });

  test('keeps the removed members, which must never come back', () => {
    const cluster = new Serving({ seed: 1, config: { strictReconfigCheck: false, importEtcdData: true } });
    const [node, gone] = [cluster.lead, cluster.follower.member?.memberId as bigint];
    expect(cluster.call(node, (member, done) => member.memberRemove(gone, NO_DEADLINE, done))).toBe('ok');
    cluster.run(1000);
    node.crash('process');
    putFiles(node.disk, asEtcd(cluster, node));
    node.start();
    cluster.run(30_000, () => node.member !== null);
    expect(node.member?.inside.membership.removed).toEqual([gone]);
  });

  test("corrects a database's members by raft's configuration", () => {
    const rows = [1n, 2n, 3n, 4n, 5n].map((id) => new MemberRecord(id, [`http://m${id}`], id % 2n === 0n).json());
    const snapshot = { index: 9, confState: { voters: [1n, 2n], learners: [4n, 5n] } };
    const found = asInRaft(
      membershipOf(
        rows.map((row) => Buffer.from(row)),
        [],
      ),
      snapshot,
      [],
    ).all();
    expect(found.map(({ id, isLearner }) => `${id} ${isLearner}`)).toEqual(['1 false', '2 false', '4 true', '5 true']);
  });

  test('counts a v2 key as present unless a request has certainly deleted it', () => {
    const requests = [
      ...['/1/kept', '/1/gone', '/1/maybe', '/1/dir/a', '/0/version'].map((path) => ({ method: 'PUT', path })),
      { method: 'DELETE', path: '/1/gone' },
      { method: 'DELETE', path: '/1/maybe', prevValue: 'other' },
      { method: 'DELETE', path: '/1/dir', recursive: true },
    ];
    expect(keysAfter(requests, 0)).toEqual(['/kept', '/maybe']);
  });

  const put = (path: string, endMs = 0, more = {}) => ({
    method: 'PUT',
    path,
    expiration: BigInt(endMs * 1e6),
    ...more,
  });
  const sync = (ms: number) => ({ method: 'SYNC', time: BigInt(ms * 1e6) });
  const dir = { dir: true };

  test.each([
    ['a key whose TTL is over', [put('/1/a', 900), put('/1/b', 1100)], ['/b']],
    ['a key whose TTL was extended', [put('/1/a', 900), put('/1/a', 1100)], ['/a']],
    ['a key that a failed write has not given a TTL', [put('/1/a'), put('/1/a', 900, { prevValue: 'x' })], ['/a']],
    ['a key in an expired directory', [put('/1/d', 900, dir), put('/1/d/a')], []],
    ['a key in a directory that was made again', [put('/1/d', 500, dir), sync(600), put('/1/d/a')], ['/d/a']],
    ['a key in a directory that existed before', [put('/1/d/a'), put('/1/d', 900, dir)], ['/d/a']],
  ])('knows whether to count %s', (_, requests, keys) => {
    expect(keysAfter(requests, 1000)).toEqual(keys);
  });

  test('does not count the expired keys of a v2 snapshot', () => {
    const node = (Path: string, ExpireTime: string) => ({ Path, ExpireTime, Children: null });
    const Children = { a: node('/1/a', '2020-01-01T00:00:00.5+01:00'), b: node('/1/b', '0001-01-01T00:00:00Z') };
    const store = JSON.stringify({ Root: { Children: { 1: { Children } } } });
    expect([keysAfter([], 1.5e12, store), keysAfter([], 1.7e12, store)]).toEqual([['/a', '/b'], ['/b']]);
  });
});

function keysAfter(requests: readonly object[], now: number, store = ''): string[] {
  const entries = requests.map((request, i) => new Entry(EntryType.NORMAL, 1, i + 1, V2Request.encode(request)));
  return v2Keys({ index: 0, confState: null, store }, entries, now);
}
