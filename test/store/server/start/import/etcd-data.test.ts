import { describe, expect, test } from 'vitest';
import { hex16 } from '../../../../../src/base/util/bytes/hex.js';
import type { MemberConfig } from '../../../../../src/store/server/config.js';
import { v2StoreJson } from '../../../../../src/store/server/replication/snapshots/v2-store.js';
import type { EtcdData } from '../../../../../src/store/server/start/import/etcd-data.js';
import { readEtcdData } from '../../../../../src/store/server/start/import/etcd-data.js';
import type { Buckets } from '../database.js';
import { databaseOf, putAt } from '../database.js';
import type { Host } from '../host.js';
import { thrownBy } from '../host.js';
import { add, addLearner, entriesOf, flagsOf, idOf, idsOf, normal, promote, recordOf, remove } from '../members.js';
import {
  DB,
  etcd35At,
  etcd36At,
  etcdHost,
  Log,
  logWith,
  memberRows,
  SNAP_DIR,
  snapFile,
  snapPath,
  v2,
} from './etcd-files.js';

const read = (host: Host, more: Partial<MemberConfig> = {}): EtcdData =>
  readEtcdData(host.env, flagsOf(more), () => {});
const voters = (names: string) => ({ voters: idsOf(names), learners: [] });
const idsIn = ({ membership }: EtcdData): Set<bigint> => new Set(membership.all().map(({ id }) => id));

describe("etcd's database", () => {
  const RECEIVED = `${SNAP_DIR}/${hex16(6)}.snap.db`;
  const snapshotAtSix = (): Log =>
    logWith().snapshot(2, 2).snapshot(3, 2).snapshot(6, 2, voters('abc')).entry(7, 2).commit(7);

  test('is read if it is as new as the last snapshot', () => {
    expect(read(etcdHost(etcd36At(6), snapshotAtSix())).log.applied).toEqual({ index: 6, term: 2 });
  });

  test.each([
    [5, 6],
    [7, 7],
  ])("gives way to the leader's snapshot, which at index %i counts as applied up to %i", (index, applied) => {
    const host = etcdHost(etcd36At(3), snapshotAtSix());
    host.write(RECEIVED, databaseOf({ ...etcd36At(index), members_removed: [['ff', 'removed']] }));
    const { log, membership } = read(host);
    expect([log.applied.index, membership.removed]).toEqual([applied, [0xffn]]);
  });

  test('may be empty if etcd has applied nothing', () => {
    expect(read(etcdHost({ alarm: [['a', 'b']] })).log.applied.index).toBe(0);
  });

  test.each<[string, Buckets, string]>([
    [" is at entry 5, older than the log's snapshot at entry 6", etcd36At(5), 'ERR_CORRUPT'],
    [': consistent_index has 3 bytes', { meta: [['consistent_index', 'abc']] }, 'ERR_CORRUPT'],
    [": not a lease's id: 61", { ...etcd36At(6), lease: [['a', '']] }, 'ERR_FORMAT'],
  ])('is refused with the words "db%s"', (words, buckets, code) => {
    expect(thrownBy(() => read(etcdHost(buckets, snapshotAtSix())))).toMatchObject({ code, message: DB + words });
  });

  test('is refused if it has keys but no index, or is missing', () => {
    const host = etcdHost({ key: [putAt(2)] });
    expect(thrownBy(() => read(host))).toMatchObject({
      code: 'ERR_CORRUPT',
      message: `${DB}: it has keys, but no consistent_index`,
    });
    host.disk.unlink(DB);
    expect(thrownBy(() => read(host))).toMatchObject({ code: 'ERR_FORMAT', message: `${DB} is missing` });
  });
});

describe("the version of etcd's cluster", () => {
  const at = (version: string): Host => etcdHost({ ...etcd36At(5), cluster: [['clusterVersion', version]] });

  test.each(['3.0.0', '3.5.0', '3.7.0'])('may be %s', (version) => {
    expect(read(at(version)).clusterVersion.decided).toBe(version);
  });

  test.each([
    ['3.4.0', 'its cluster has version 3.4.0; upgrade all members to etcd 3.5 first'],
    ['3.8.0', 'it is of etcd 3.8.0, and this version of Keel reads up to 3.7.0'],
  ])('must not be %s', (version, text) => {
    expect(() => read(at(version))).toThrow(text);
  });
});

describe('the members of an etcd 3.6', () => {
  test("are those of its database, with the roles that raft had at the database's index", () => {
    const members = memberRows([recordOf('a'), recordOf('b'), recordOf('d'), recordOf('e')]);
    const log = logWith(addLearner('d'), promote('d')).snapshot(3, 2, voters('ac')).commit(5);
    const { membership } = read(etcdHost({ ...etcd36At(4), members }, log));
    expect(new Set(membership.all())).toEqual(new Set([recordOf('a'), recordOf('d', true)]));
  });

  test('must include this one under its name, unless it is alone or forces a new cluster', () => {
    expect(() => read(etcdHost(), { name: 'b' })).toThrow('belongs to member "a"');
    expect(idsIn(read(etcdHost(), { name: 'b', forceNewCluster: true })).size).toBe(3);
    expect(idsIn(read(etcdHost({ ...etcd36At(5), members: memberRows([recordOf('a')]) }), { name: 'b' })).size).toBe(1);
  });
});

describe('an etcd 3.5', () => {
  /** Its log begins at entry `first`, and its *.snap file at entry 4 has the members a and d. */
  function withSnapshot(
    first: number,
    log = new Log().entries(entriesOf([add('b'), normal(), normal()], first)),
  ): Host {
    const host = etcdHost(etcd35At(6), log.snapshot(4, 2).commit(6));
    host.write(snapPath(4), snapFile(v2StoreJson([recordOf('a'), recordOf('d')], [], null), voters('ad')));
    return host;
  }

  test('has the members of its applied entries, whatever its database says', () => {
    const buckets = { ...etcd35At(5), members: memberRows([recordOf('e')]) };
    const data = read(etcdHost(buckets, logWith(normal(), remove('b'), add('d')).commit(6)));
    expect([idsIn(data), data.membership.removed]).toEqual([new Set(idsOf('ac')), [idOf('b')]]);
  });

  test('has the members of its *.snap file, and of the entries after it', () => {
    expect(idsIn(read(withSnapshot(5)))).toEqual(new Set(idsOf('abd')));
    const log = logWith(v2({ method: 'PUT', path: '/1/deleted-before-the-snapshot' }), normal(), normal());
    expect(idsIn(read(withSnapshot(1, log)))).toEqual(new Set(idsOf('ad')));
  });

  test('is refused if entries after its *.snap file are missing', () => {
    const reason = "no intact *.snap file reaches the log's first entry 6";
    const host = withSnapshot(6, new Log().snapshot(4, 2).entries(entriesOf([normal()], 6)));
    expect(thrownBy(() => read(host))).toMatchObject({ code: 'ERR_WAL_GAP', reason });
  });

  test('is refused if it has a key of the v2 API, even one that is not yet applied', () => {
    const host = etcdHost(etcd35At(3), logWith(v2({ method: 'PUT', path: '/1/a' })).commit(3));
    expect(() => read(host)).toThrow(/keys of etcd's v2 API, such as "\/a".*ETCDCTL_API=2 etcdctl rm/);
  });
});
