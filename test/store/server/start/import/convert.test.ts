import { describe, expect, test, vi } from 'vitest';
import { hex } from '../../../../../src/base/util/bytes/hex.js';
import type { HardState } from '../../../../../src/base/wire/index.js';
import { encodeInternalRequest, entryWire, InternalKind } from '../../../../../src/base/wire/index.js';
import { mustHaveRoom, writeLog, writeStore } from '../../../../../src/store/server/start/import/convert.js';
import type { EtcdData } from '../../../../../src/store/server/start/import/etcd-data.js';
import { readEtcdData } from '../../../../../src/store/server/start/import/etcd-data.js';
import { parseConfState } from '../../../../../src/store/server/state/conf-changes.js';
import { Bucket, UNKNOWN_HASH } from '../../../../../src/store/storage/backend/index.js';
import { scanForeignLog, Wal } from '../../../../../src/store/storage/wal/index.js';
import { putAt } from '../database.js';
import type { Host } from '../host.js';
import { FIRST_SEGMENT, LOG_DIR } from '../host.js';
import { addLearner, flagsOf, idOf, idsOf, normal, OWN, recordOf } from '../members.js';
import { etcd36At, etcdHost, Log, logWith, memberRows } from './etcd-files.js';

const [NEW_STORE, NEW_LOG] = ['/d/member/importing/keel', `${LOG_DIR}/importing`];
const MIB = 2 ** 20;

const dataOf = (host: Host): EtcdData => readEtcdData(host.env, flagsOf(), () => {});

describe('the room for an import', () => {
  function check(freeForData: number, freeForLog: number): void {
    const host = etcdHost();
    const data = dataOf(host);
    const forLog = data.log.entries.reduce((sum, entry) => sum + entryWire(entry).length, 4096);
    vi.spyOn(host.disk, 'free').mockImplementation((dir) => forLog + (dir === '/d' ? freeForData : freeForLog));
    mustHaveRoom(host.disk, flagsOf(), { ...data, bytes: 10 * MIB });
  }

  test('is that of the entries, one segment, and the rows with a fifth more', () => {
    check(12 * MIB, 0);
    expect(() => check(12 * MIB - 1, 0)).toThrow('it needs 13 MiB of free space in /d, which has 12 MiB; enlarge');
    expect(() => check(12 * MIB, -1)).toThrow(`it needs 1 MiB of free space in ${LOG_DIR}, which has 0 MiB`);
  });
});

describe('the store of an import', () => {
  function storeOf(host: Host, onWritten = (_: number): void => {}) {
    host.run(writeStore(host.env, flagsOf(), dataOf(host), onWritten));
    return host.openStore(NEW_STORE);
  }

  test("has etcd's IDs, index and keys, its members as raft knows them, and the removed ones", () => {
    const members = memberRows([...'abde'].map((name) => recordOf(name)));
    const buckets = { ...etcd36At(4), members, members_removed: [['ff', ''] as const] };
    const store = storeOf(etcdHost(buckets, logWith(addLearner('d')).commit(4)));
    expect(store.owner).toEqual({ memberId: OWN.nodeId, clusterId: OWN.clusterId });
    expect(store.appliedIndex).toBe(4);
    expect(store.appliedTerm).toBe(2);
    expect(store.stateHash).toEqual(UNKNOWN_HASH);
    expect(parseConfState(store.confState)).toEqual({ voters: idsOf('ab'), learners: idsOf('d') });
    expect(store.get(Bucket.key, putAt(2)[0])).toEqual(putAt(2)[1]);
    const rows = idsOf('ade').map((id) => store.get(Bucket.members, Buffer.from(hex(id)))?.toString());
    expect(rows).toEqual([recordOf('a').json(), recordOf('d', true).json(), undefined]);
    expect(store.get(Bucket.membersRemoved, Buffer.from('ff'))?.toString()).toBe('removed');
    // These are the key, the members, the removed one, and the rows of the index, the term and the configuration.
    expect(store.rowCount).toBe(1 + 3 + 1 + 3);
  });

  test('has no members if etcd has applied nothing, and reports the bytes that it has copied', () => {
    const written: number[] = [];
    const store = storeOf(
      etcdHost({
        alarm: [
          ['a', 'bc'],
          ['d', 'e'],
        ],
      }),
      (bytes) => written.push(bytes),
    );
    expect(store.rowCount).toBe(2);
    expect(store.confState).toBeUndefined();
    expect(written).toEqual([3, 5]);
  });
});

describe('the log of an import', () => {
  /** Returns the records of the new log after its head. */
  function recordsOf(host: Host): string {
    host.disk.mkdirp(NEW_STORE);
    host.run(writeLog(host.env, flagsOf(), dataOf(host)));
    const records: string[] = [];
    scanForeignLog(host.disk, NEW_LOG, {
      entry: ({ index }) => records.push(String(index)),
      snapshot: ({ index, term, confState }) =>
        records.push(`snapshot ${index}/${term} of ${confState?.voters.length ?? 0}`),
      hardState: ({ term, vote, commit }) => records.push(`term ${term} vote ${vote} commit ${commit}`),
    });
    return records.slice(1).join(', ');
  }

  const saved = (term: number, commit: number): HardState => ({ term, vote: 9n, commit });
  const five = (): Log => logWith(normal(), normal());

  test.each<[string, number, () => Log, string]>([
    ['is empty if that of etcd is', 0, () => new Log(), ''],
    ['has all entries if none is applied', 0, () => logWith().state(saved(2, 1)), '1, 2, 3, term 2 vote 9 commit 1'],
    [
      "has the store's snapshot between the applied entries and the others",
      3,
      () => five().state(saved(3, 4)),
      'snapshot 1/2 of 0, 2, 3, snapshot 3/2 of 3, 4, 5, term 3 vote 9 commit 4',
    ],
    [
      'counts applied entries as committed, and has no vote in a term that only an entry has',
      1,
      () => logWith().state(saved(2, 0)).entry(4, 3),
      'snapshot 1/2 of 1, 2, 3, 4, term 3 vote 0 commit 1',
    ],
    [
      "has the term of the leader's snapshot if no entry follows it",
      9,
      () => five().snapshot(9, 4).state(saved(3, 9)),
      'snapshot 9/4 of 3, term 4 vote 0 commit 9',
    ],
  ])('%s', (_, applied, log, records) => {
    expect(recordsOf(etcdHost(applied === 0 ? {} : etcd36At(applied), log()))).toBe(records);
  });

  test("has a mark with etcd's vote, and segments of the configured size", () => {
    const host = etcdHost();
    recordsOf(host);
    const promise = Wal.promise(host.disk, NEW_LOG, '/d/member/importing/wal.synced');
    expect(promise).toEqual({ metadata: OWN, term: 2, vote: idOf('b') });
    expect(host.disk.size(`${NEW_LOG}/${FIRST_SEGMENT}`)).toBeLessThanOrEqual(4096);
  });

  test('is written a MiB at a time, synced at its end, and closed', () => {
    const large = normal(encodeInternalRequest(1n, '', 0, InternalKind.PUT, Buffer.alloc(MIB / 2)));
    const host = etcdHost({}, logWith(large, large, normal()).commit(3));
    const [save, close] = [vi.spyOn(Wal.prototype, 'save'), vi.spyOn(Wal.prototype, 'close')];
    try {
      host.disk.mkdirp(NEW_STORE);
      host.run(writeLog(host.env, flagsOf(), dataOf(host)));
      expect(save.mock.calls.map(([, entries, { sync }]) => [entries.length, sync])).toEqual([
        [5, false],
        [1, false],
        [0, true],
      ]);
      expect(close).toHaveBeenCalledOnce();
    } finally {
      vi.restoreAllMocks();
    }
  });
});
