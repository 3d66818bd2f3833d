import { describe, expect, test } from 'vitest';
import {
  CompactionRequest,
  ConfChange,
  ConfChangeType,
  Entry,
  EntryType,
  encodeDeleteRangeRequest,
  InternalKind,
  makeDeleteRangeRequest,
  makeRangeRequest,
} from '../../../../../src/base/wire/index.js';
import { chunksOf } from '../../../../../src/store/server/backup/layout/file-bytes.js';
import { Replica } from '../../../../../src/store/server/backup/read/replica.js';
import { framed, put, request, snapshot, snapshotChunks, span } from '../files.js';
import { Machine } from '../machine.js';

/** Returns a replica at index 5 and revision 105, whose only key is `base`. */
function setUp() {
  const machine = new Machine();
  const replica = machine.run(Replica.create(machine.env, '/export'));
  const load = (index: number, ...bytes: Buffer[]) =>
    machine.run(
      replica.load(
        snapshot(index),
        chunksOf((done) => done(null, bytes.shift() ?? null)),
      ),
    );
  load(5, framed(snapshotChunks(5)));
  const apply = (...entries: Entry[]) => machine.run(replica.apply(entries));
  const keys = () => {
    const result = replica.mvcc.range({ ...makeRangeRequest(), key: '\0', rangeEnd: '\0' });
    return typeof result === 'string' ? result : result.count;
  };
  return { machine, replica, load, apply, keys };
}

const deleteAll = (index: number) =>
  request(
    index,
    InternalKind.DELETE_RANGE,
    encodeDeleteRangeRequest({ ...makeDeleteRangeRequest(), key: '\0', rangeEnd: '\0' }),
  );

test('a replica has the state of its snapshot and of the entries after it', () => {
  const { replica, apply, keys } = setUp();
  apply(
    put(6),
    put(7),
    request(8, InternalKind.COMPACTION, CompactionRequest.encode({ revision: 999, physical: false })),
  );
  expect(replica.backend.appliedIndex).toBe(8);
  expect(replica.mvcc.currentRev).toBe(107);
  expect(keys()).toBe(3);
});

test('a damaged snapshot leaves nothing behind, and another one can be loaded', () => {
  const { machine, replica, load } = setUp();
  machine.pass(100);
  const folders = machine.disk.list('/export');
  expect(() => load(7, framed(snapshotChunks(7).slice(0, 2)))).toThrow('is cut short');
  expect(machine.disk.list('/export')).toEqual(folders);
  load(6, framed(snapshotChunks(6)));
  expect(replica.mvcc.currentRev).toBe(106);
});

test('a compaction has deleted its rows when the apply ends', () => {
  const { replica, apply } = setUp();
  apply(deleteAll(6), put(7));
  const rows = replica.backend.rowCount;
  apply(request(8, InternalKind.COMPACTION, CompactionRequest.encode({ revision: 107, physical: false })));
  // The put and the deletion of `base` are gone, and two rows note the compaction.
  expect([replica.backend.rowCount, replica.mvcc.compactRev]).toEqual([rows - 2 + 2, 107]);
});

test('a deletion of more keys than a member deletes in one turn is applied whole', () => {
  const { replica, apply, keys } = setUp();
  apply(...span(6, 4100).map((index) => put(index)), deleteAll(4101));
  expect([replica.backend.appliedIndex, keys()]).toEqual([4101, 0]);
});

test('changes of members are applied or refused as in the cluster', () => {
  const { replica, apply } = setUp();
  const add = (index: number, id: bigint, isLearner: boolean, more = '') => {
    const context = Buffer.from(`{"id":${id},"peerURLs":["http://m${id}"],"isLearner":${isLearner}${more}}`);
    const type = isLearner ? ConfChangeType.ADD_LEARNER_NODE : ConfChangeType.ADD_NODE;
    return new Entry(EntryType.CONF_CHANGE, 1, index, ConfChange.encode({ id: 0n, type, nodeId: id, context }));
  };
  apply(
    add(6, 1n, false),
    add(7, 2n, true),
    add(8, 3n, true),
    add(9, 4n, true, ',"maxLearners":2'),
    add(10, 2n, false),
  );
  expect(JSON.parse(`${replica.backend.confState}`)).toMatchObject({ voters: [1], learners: [2, 3] });
});

describe('the flushes of a replica', () => {
  test('get a turn after large entries', () => {
    const { replica } = setUp();
    expect(replica.apply([put(6, 1, Buffer.alloc(1 << 20))]).next().done).toBe(false);
  });

  test('hold up an apply while the store has no room', () => {
    const { machine, replica, apply } = setUp();
    let isFull = true;
    Object.defineProperty(replica.backend, 'full', { get: () => isFull });
    machine.env.timers.set(500, () => {
      isFull = false;
      replica.backend.onDrain?.();
    });
    apply(put(6, 1, Buffer.alloc(128 << 10)));
    expect(isFull).toBe(false);
  });

  test('end each apply that waits for room once one of them has failed, and the replica can still be closed', () => {
    const { machine, replica, apply } = setUp();
    Object.defineProperty(replica.backend, 'full', { value: true });
    machine.stores.failNext('write', 'ENOSPC');
    for (const index of [6, 7])
      expect(() => apply(put(index, 1, Buffer.alloc(128 << 10)))).toThrow('injected failure of write');
    machine.run(replica.close());
  });

  test('may fail while no apply waits', () => {
    const { machine, apply } = setUp();
    machine.stores.failNext('write', 'ENOSPC');
    apply(put(6));
    machine.pass(500);
    expect(() => apply(put(7, 1, Buffer.alloc(128 << 10)))).toThrow('injected failure of write');
  });
});

test('a replica that is closed has released its folder', () => {
  const { machine, replica } = setUp();
  machine.run(replica.close());
  expect(machine.run(Replica.create(machine.env, '/export')).mvcc.currentRev).toBe(105);
});
