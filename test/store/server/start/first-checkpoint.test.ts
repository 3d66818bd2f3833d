import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { crc32c } from '../../../../src/base/util/bytes/crc32c.js';
import { encodeKeyValue } from '../../../../src/base/wire/key-value.js';
import { Compactor } from '../../../../src/store/mvcc/compactor.js';
import { encodeRevision } from '../../../../src/store/mvcc/index.js';
import type { Loaded } from '../../../../src/store/mvcc/load.js';
import { loadKeyspace } from '../../../../src/store/mvcc/load.js';
import { BLOCKS_AT, checkpointPath, findCheckpoint } from '../../../../src/store/server/maintenance/checkpoint-file.js';
import type { RestoreOptions } from '../../../../src/store/server/start/restore.js';
import { restoreMember } from '../../../../src/store/server/start/restore.js';
import { check } from '../../../support/vitest/fc.js';
import { readerOf } from '../../storage/bbolt/support.js';
import type { Buckets, Row } from './database.js';
import { databaseOf, putAt, revisionKey } from './database.js';
import { Host, STORE_DIR } from './host.js';
import { flagsOf } from './members.js';

const KEYS = [...'abcdef'];
const ALWAYS = { tuning: { checkpointRows: 1 } };

function restore(host: Host, buckets: Buckets, more: Partial<RestoreOptions> = {}): Host {
  const options = { ...flagsOf({ name: 'a' }), bumpRevision: 0, ...more };
  host.wait((cb) => restoreMember(host.env, options, readerOf(databaseOf(buckets)), (err) => cb(err)));
  return host;
}

/** Cuts the power, loads the store as a start does, and finishes its compaction. */
function start(host: Host, { mayRefuse = false } = {}) {
  host.restart();
  const store = host.openStore();
  const checkpoint = findCheckpoint(host.env, STORE_DIR, 'db-1', {
    index: store.appliedIndex,
    term: store.appliedTerm,
  });
  const options = { valueCacheBytes: 0, sliceRows: 1000, checkpoint };
  const { space, attachments, rows } = host.wait<Loaded>((cb) => loadKeyspace(store, options, cb));
  const compactor = new Compactor(space, 1000);
  while (compactor.step(() => true));
  host.wait((cb) => store.flush(cb));
  if (!mayRefuse) expect(host.logged('the index checkpoint is not used')).toEqual([]);
  const keys = KEYS.map((key) => {
    const entry = space.index.get(key);
    return Array.from({ length: 16 }, (_, revision) => {
      const state = entry?.at(revision);
      return state && [state.main, state.size, entry?.version, entry?.created];
    });
  });
  const { rowCount, sizeInUse } = store;
  return {
    rowsRead: rows,
    state: { revision: space.currentRev, keys, attachments: new Map(attachments), rowCount, sizeInUse },
  };
}

describe('the first start after a restore', () => {
  const many = { key: Array.from({ length: 20_000 }, (_, i) => putAt(i + 2)) };

  test('reads no row of a large store, apart from that of a bump', () => {
    const { rowsRead, state } = start(restore(new Host(), many, { bumpRevision: 10 }));
    expect([rowsRead, state.revision]).toEqual([1, 20_011]);
  });

  test('reads the rows of a small store', () => {
    expect(start(restore(new Host(), { key: [putAt(2), putAt(3)] })).rowsRead).toBe(2);
  });

  test('finds the same state with the checkpoint as without it, and so does the next start', () => {
    const change = fc.record({ key: fc.constantFrom(...KEYS), isTombstone: fc.boolean(), lease: fc.bigInt(0n, 2n) });
    const mark = fc.option(fc.integer({ min: 1, max: 14 }));
    const changes = fc.array(change, { minLength: 1, maxLength: 12 });
    check(
      fc.property(changes, mark, mark, fc.nat(2), (history, finished, scheduled, bumpRevision) => {
        const key = history.map(({ key, isTombstone, lease }, i): Row => {
          const revision = i + 2;
          const kv = { key, createRevision: 2, modRevision: revision, version: i + 1, lease, value: Buffer.alloc(i) };
          return [encodeRevision(revision, 0, { isTombstone }), Buffer.from(encodeKeyValue(kv))];
        });
        const meta: Row[] = [];
        if (finished !== null) meta.push(['finishedCompactRev', revisionKey(finished)]);
        if (scheduled !== null) meta.push(['scheduledCompactRev', revisionKey(scheduled)]);
        const withIt = restore(new Host(), { key, meta }, { bumpRevision, ...ALWAYS });
        const without = restore(new Host(), { key, meta }, { bumpRevision });
        for (const _ of ['first', 'next']) expect(start(withIt).state).toEqual(start(without).state);
      }),
    );
  });
});

describe('a restore whose checkpoint cannot be synced', () => {
  test('fails without a store in place, and can be repeated', () => {
    const host = new Host();
    const buckets = { key: [putAt(2)] };
    host.disk.inject({ kind: 'sync-error', path: (path) => path.endsWith('/index-db-1') });
    expect(() => restore(host, buckets, ALWAYS)).toThrow('EIO');
    expect(host.disk.isDirectory(STORE_DIR)).toBe(false);
    expect(start(restore(host, buckets, ALWAYS)).rowsRead).toBe(0);
  });
});

describe('a checkpoint that 0.12.0 or an earlier release has written', () => {
  const path = checkpointPath(STORE_DIR, 'db-1');

  function storeWithLease(lease: bigint): Host {
    const kv = { key: 'a', createRevision: 2, modRevision: 2, version: 1, lease, value: Buffer.alloc(0) };
    return restore(new Host(), { key: [[revisionKey(2), Buffer.from(encodeKeyValue(kv))]] }, ALWAYS);
  }

  const headerOf = (host: Host) => JSON.parse(/^\{.*\}/.exec(host.read(path)!)![0]);

  test('gives no key a wrong lease, since the index is built from the rows', () => {
    const [host, other] = [storeWithLease(1n), storeWithLease(2n)];
    const { store, applied, term, revision, compacted, bytes } = headerOf(other);
    const json = JSON.stringify({ format: 2, store, applied, term, revision, compacted, bytes });
    const header = Buffer.alloc(BLOCKS_AT);
    header.write(`${json} ${crc32c(Buffer.from(json)).toString(16).padStart(8, '0')}\n`);
    host.write(path, Buffer.concat([header, other.disk.read(path, BLOCKS_AT, bytes)]));
    expect(start(host, { mayRefuse: true }).state.attachments).toEqual(new Map([['a', 1n]]));
    expect(host.read(path)).toBeNull();
  });

  test('has the same format as a new one, so that 0.12.0 can use that after going back', () => {
    expect(headerOf(storeWithLease(1n)).format).toBe(2);
  });
});
