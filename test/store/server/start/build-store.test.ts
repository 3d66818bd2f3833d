import { describe, expect, test, vi } from 'vitest';
import type { StorePlan } from '../../../../src/store/server/start/build-store.js';
import { buildStore } from '../../../../src/store/server/start/build-store.js';
import { Bucket } from '../../../../src/store/storage/backend/index.js';
import { readerOf } from '../../storage/bbolt/support.js';
import type { Buckets, Row } from './database.js';
import { databaseOf, uint64 } from './database.js';
import { Host, STORE_DIR } from './host.js';

function build(host: Host, buckets: Buckets, more: Partial<StorePlan> = {}): void {
  const database = readerOf(databaseOf(buckets));
  const plan = { database, skipped: [], stateHash: 0, onRow: () => {}, finish: () => {}, ...more };
  host.run(
    buildStore(host.env, STORE_DIR, {
      ...plan,
      finish: (backend) => {
        backend.adopt({ memberId: 1n, clusterId: 2n });
        plan.finish(backend);
      },
    }),
  );
}

describe("a store that is built of etcd's rows", () => {
  test('has all of them but those of skipped and unknown buckets, and survives a power cut', () => {
    const host = new Host();
    const one: Row[] = [['term', 'value']];
    const told: string[] = [];
    build(
      host,
      { alarm: one, authUsers: one, cluster: one, other: one },
      {
        skipped: [Bucket.alarm, Bucket.cluster],
        stateHash: 77,
        onBucket: (name) => told.push(name),
        onRow: (bucket, bytes) => told.push(`${bytes} bytes in ${bucket}`),
      },
    );
    host.write('/d/member/synced');
    host.restart();
    const store = host.openStore();
    expect([store.rowCount, store.stateHash]).toEqual([1, 77]);
    expect(store.get(Bucket.authUsers, Buffer.from('term'))?.toString()).toBe('value');
    expect(told.join()).toBe('alarm,9 bytes in 9,authUsers,9 bytes in 5,cluster,9 bytes in 10,other,9 bytes in 0');
  });

  test("takes neither etcd's position in the log, nor its configuration, nor its schema", () => {
    const host = new Host();
    const own = ['consistent_index', 'term', 'confState', 'storageVersion'].map((key): Row => [key, uint64(9)]);
    build(host, { meta: [...own, ['finishedCompactRev', 'kept']] });
    const store = host.openStore();
    expect(store.rowCount).toBe(1);
    expect(store.appliedIndex).toBe(0);
    expect(store.confState).toBeUndefined();
    expect(store.get(Bucket.meta, Buffer.from('finishedCompactRev'))?.toString()).toBe('kept');
  });

  test('gives other work a turn after each MiB of keys and values', () => {
    const host = new Host();
    const defer = vi.spyOn(host.env.timers, 'defer');
    const half = Buffer.alloc(2 ** 19 - 1);
    const turns: number[] = [];
    const other: Row[] = [
      ['a', half],
      ['b', half],
      ['c', 'small'],
      ['d', 'small'],
    ];
    build(host, { other }, { onRow: () => turns.push(defer.mock.calls.length) });
    expect(turns.map((count) => count - turns[0]!)).toEqual([0, 0, 1, 1]);
  });

  test('is closed if its last rows cannot be put', () => {
    const host = new Host();
    const finish = (): void => {
      throw new Error('no members');
    };
    expect(() => build(host, {}, { finish })).toThrow('no members');
    expect(host.openStore().rowCount).toBe(0);
  });

  test('is reported as failed, and closed, if its last rows cannot be written', () => {
    const host = new Host();
    const finish: StorePlan['finish'] = (backend) => {
      backend.setApplied(3, 1);
      host.node.stores.failNext('write', 'ENOSPC');
    };
    expect(() => build(host, {}, { finish })).toThrow('failure of write');
    expect(host.openStore().appliedIndex).toBe(0);
  });
});
