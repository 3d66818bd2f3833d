import { describe, expect, test } from 'vitest';
import { crc32c } from '../../../../src/base/util/bytes/crc32c.js';
import type { StoredBackend } from '../../../../src/store/storage/backend/index.js';
import { OFFLINE_RULES, openBackend, readKeelFile } from '../../../../src/store/storage/backend/index.js';
import { writeKeelFile } from '../../../../src/store/storage/backend/keel-file.js';
import type { Call } from './rig.js';
import { apply, b, DIR, failure, Rig, STORE } from './rig.js';

const OWNER = { memberId: 1n, clusterId: 2n };
const numberRow = (flush: number) => `\0f\0\0\0\0\0\0\0${String.fromCharCode(flush)}`;

/** Creates a closed backend at index 3, whose store has the flushes 2 to 4. */
function closedBackend(): Rig {
  const rig = new Rig();
  const backend = rig.open();
  for (const key of 'abc') {
    apply(backend, { [key]: '1' });
    rig.flush(backend);
  }
  rig.close(backend);
  rig.take();
  return rig;
}

describe('an open refuses and closes a store', () => {
  test.each<[string, Record<string, string | null>, string, string]>([
    ['without a flush in the middle', { [numberRow(3)]: null }, 'ERR_HOLE', 'flush 4 where 3 should be'],
    ['with a number that a flush had removed', { [numberRow(1)]: '' }, 'ERR_HOLE', 'flush 1 where 2 should be'],
    [
      'without its last number',
      { [numberRow(4)]: null },
      'ERR_HOLE',
      '(flushes from 4 on are missing; the last is 4 at index 3); refetch it',
    ],
    ['without counters', { '\0c': null }, 'ERR_CORRUPT', `${STORE} is not a complete store: it has no counters`],
    ['of a newer format', { '\0c': '{"format":2}' }, 'ERR_FORMAT', 'rows of format 2; this version reads up to 1'],
    [
      'without its index',
      { '\x02consistent_index': null },
      'ERR_CORRUPT',
      'consistent_index is 0, the counters have 3',
    ],
    ['without a row of its catalog', { '\0v': '1' }, 'ERR_CORRUPT', 'the list of value files lacks a row'],
  ])('%s', (_, rows, code, words) => {
    const rig = closedBackend();
    rig.edit(rows);
    expect(() => rig.open()).toThrow(failure(code, words));
    expect(rig.take('close', 'write')).toEqual(['close']);
  });

  test('with a damaged flush number', () => {
    const rig = closedBackend();
    rig.world.stores.rot(STORE, b(numberRow(3)));
    expect(() => rig.open()).toThrow(failure('ERR_CORRUPT', 'fails its checksum'));
  });

  test.each<[string, boolean, Call, number]>([
    ['whose catalog cannot be read', false, 'next', 0],
    ['whose flush numbers cannot be read', false, 'next', 1],
    ['whose flush numbers cannot be read to their end', false, 'next', 2],
    ['that is new and cannot be searched for rows', true, 'next', 1],
    ['that is new and cannot be written', true, 'write', 0],
  ])('%s', (_, isNew, call, after) => {
    const rig = isNew ? new Rig() : closedBackend();
    rig.fail(call, after);
    expect(() => rig.open()).toThrow(failure('ERR_IO', `backend: ${STORE}: injected EIO`));
    expect(rig.open().appliedIndex).toBe(isNew ? 0 : 3);
  });

  test('that is new and has rows without counters', () => {
    const rig = new Rig();
    rig.edit({ '\x0aversion': '3' });
    expect(() => rig.open()).toThrow(failure('ERR_HOLE', 'the store has rows but no counters'));
  });

  test('that has applied entries and no file KEEL', () => {
    const rig = closedBackend();
    rig.disk.unlink(`${DIR}/KEEL`);
    expect(() => rig.open()).toThrow(failure('ERR_CORRUPT', `${DIR} holds a store, but its file KEEL is missing`));
  });

  test('that another process has replaced before the lock was taken', () => {
    const rig = closedBackend();
    rig.env.timers.defer(() => writeKeelFile(rig.disk, DIR, { store: 'db-2', owner: undefined }));
    expect(() => rig.open()).toThrow(failure('ERR_LOCKED', `${DIR}: another process is using it`));
    expect(rig.take('close')).toEqual(['close']);
  });
});

describe('an open', () => {
  test('of a new folder syncs the first flush', () => {
    const rig = new Rig();
    rig.open();
    expect(rig.batches).toMatchObject([{ sync: true }]);
  });

  test('removes the stores and value files that a crash has left, and changes nothing else', () => {
    const rig = closedBackend();
    for (const path of [`${DIR}/db-2/CURRENT`, `${STORE}/000001.val`]) rig.writeFile(path, b('x'));
    const changes = rig.disk.changes;
    rig.open();
    expect([rig.disk.list(DIR), rig.disk.list(STORE)]).toEqual([['KEEL', 'db-1'], ['CURRENT']]);
    expect(rig.disk.changes - changes).toBe(2);
  });

  test('names the folder, in a later turn, if the disk fails before the store is opened', () => {
    const rig = new Rig();
    const answers: unknown[] = [];
    rig.disk.crashAt = 0;
    openBackend(rig.env, DIR, OFFLINE_RULES, (...answer) => answers.push(answer));
    expect(answers).toEqual([]);
    rig.pass();
    expect(answers).toEqual([[failure('ERR_IO', `backend: ${DIR}: `), null]]);
  });

  test('names the folder if the file KEEL cannot be written', () => {
    const rig = closedBackend();
    rig.disk.crashAt = rig.disk.changes;
    expect(() => rig.open({ owner: OWNER })).toThrow(failure('ERR_IO', `backend: ${DIR}: `));
  });
});

describe('the file KEEL', () => {
  const adopt = (backend: StoredBackend): StoredBackend => {
    backend.adopt(OWNER);
    return backend;
  };

  test.each<[string, (rig: Rig) => StoredBackend]>([
    ['an open', (rig) => rig.open({ owner: OWNER })],
    ['an adoption', (rig) => adopt(rig.open())],
  ])('gets its owner by %s, and keeps that one', (_, open) => {
    const rig = closedBackend();
    const backend = open(rig);
    expect([backend.owner, readKeelFile(rig.disk, DIR)]).toEqual([OWNER, { format: 2, store: 'db-1', owner: OWNER }]);
    const changes = rig.disk.changes;
    const other = { ...OWNER, memberId: 3n };
    expect(() => adopt(backend).adopt(other)).toThrow(failure('ERR_OWNER'));
    rig.close(backend);
    expect(() => rig.open({ owner: other })).toThrow(failure('ERR_OWNER'));
    expect([rig.open().owner, rig.disk.changes]).toEqual([OWNER, changes]);
  });

  test('of format 1 is raised to format 2 by the first large row', () => {
    const rig = closedBackend();
    const json = '{"keel":1,"store":"db-1","member":"1","cluster":"2"}';
    rig.writeFile(`${DIR}/KEEL`, b(`${json} ${(crc32c(b(json)) >>> 0).toString(16).padStart(8, '0')}\n`));
    const backend = rig.open();
    apply(backend, { d: 'x'.repeat(2047) });
    expect(readKeelFile(rig.disk, DIR)?.format).toBe(1);
    apply(backend, { e: 'x'.repeat(2048) });
    expect(readKeelFile(rig.disk, DIR)).toEqual({ format: 2, store: 'db-1', owner: OWNER });
  });
});
