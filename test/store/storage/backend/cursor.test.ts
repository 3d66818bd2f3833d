import { describe, expect, test } from 'vitest';
import type { KvRow, KvScan } from '../../../../src/base/util/interfaces/env.js';
import { MergeCursor } from '../../../../src/store/storage/backend/cursor.js';
import { b, failure, ioError, Rig, stored } from './rig.js';

const row = (key: string): KvRow => [b(`\x01${key}`), stored(`\x01${key}`, 'old')];
const rowsOf = (keys: string) => [...keys].map(row);

/**
 * @param steps answers of the store's scan before its end
 * @param overlay keys of the overlay, with capitals for deleted rows
 */
function setUp(steps: (KvRow[] | Error)[], overlay = '', reportsErrors = true) {
  const rig = new Rig();
  const calls: string[] = [];
  const scan: KvScan = {
    next: (n, cb) => {
      calls.push(`next ${n}`);
      const step = steps.shift() ?? [];
      rig.env.timers.defer(() => (step instanceof Error ? cb(step, []) : cb(null, step)));
    },
    close: () => calls.push('close'),
  };
  const over = [...overlay].map((key) => ({ id: key.toLowerCase(), value: key < 'a' ? null : b('new') }));
  const errors: Error[] = [];
  const cursor = new MergeCursor(scan, over, rig.env.timers, reportsErrors ? (err) => errors.push(err) : null);
  const next = (n: number, meanwhile = () => {}) => {
    const answers: { err: Error | null; rows: string; crcs: readonly number[] | undefined }[] = [];
    cursor.next(n, (err, rows, crcs) =>
      answers.push({ err, rows: rows.map((pair) => pair.join('=')).join(' '), crcs }),
    );
    expect(answers, 'the answer comes in a later turn').toEqual([]);
    meanwhile();
    rig.pass();
    expect(answers).toHaveLength(1);
    return answers[0]!;
  };
  return { cursor, calls, errors, next };
}

describe('a cursor', () => {
  test('merges the overlay into the stored rows', () => {
    const { next } = setUp([rowsOf('bcd'), rowsOf('fg')], 'acDEhI');
    const steps = [2, 5, 1, 5, 5, 5].map((n) => next(n).rows);
    expect(steps).toEqual(['a=new b=old', 'c=new', 'f=old', 'g=old', 'h=new', '']);
  });

  test('goes on past a step of the store whose rows are all deleted', () => {
    expect(setUp([rowsOf('ab'), rowsOf('c')], 'AB').next(2).rows).toBe('c=old');
  });

  test('keeps bytes above 127 in the keys of the overlay, and sorts them last', () => {
    const rig = new Rig();
    const steps = [rowsOf('a\xf0')];
    const scan: KvScan = { next: (_, cb) => cb(null, steps.shift() ?? []), close: () => {} };
    const cursor = new MergeCursor(scan, [{ id: '\xe9', value: b('new') }], rig.env.timers);
    expect(rig.rows(cursor)).toEqual(['a=old', '\xe9=new', '\xf0=old']);
  });

  test('gives the checksums of a step only if all its rows come from the store', () => {
    const { next } = setUp([rowsOf('ab'), rowsOf('d')], 'c');
    expect(next(2).crcs).toEqual(rowsOf('ab').map(([, value]) => value.readUInt32BE(3)));
    expect(next(2)).toEqual({ err: null, rows: 'c=new d=old', crcs: undefined });
  });

  test.each<[string, KvRow[] | Error, string, string]>([
    ['a failed read', ioError('EIO'), 'ERR_IO', 'backend: scan: injected EIO'],
    ['a damaged row', [row('a'), [b('\x01b'), b('damaged')]], 'ERR_CORRUPT', 'row key/62 fails its checksum'],
  ])('reports %s to its owner and to its reader, without rows', (_, step, code, words) => {
    const { next, errors } = setUp([step]);
    expect(next(2)).toEqual({ err: failure(code, words), rows: '' });
    expect(errors).toEqual([failure(code, words)]);
    expect(setUp([step], '', false).next(2).err).toEqual(failure(code, words));
  });

  test('closes its scan once, and then fails without a read or a report to its owner', () => {
    const { cursor, next, calls, errors } = setUp([rowsOf('a')]);
    const refusal = { err: failure('ERR_CLOSED', 'the cursor is closed'), rows: '' };
    expect(next(1, () => cursor.close())).toEqual(refusal);
    cursor.close();
    expect(next(1)).toEqual(refusal);
    expect([calls, errors]).toEqual([['next 1', 'close'], []]);
  });

  test('that is closed before its first step does not read', () => {
    const { cursor, next, calls } = setUp([rowsOf('a')]);
    cursor.close();
    expect([next(1).err, calls]).toEqual([failure('ERR_CLOSED'), ['close']]);
  });

  test('takes one call at a time, for at least one row', () => {
    const { cursor, next } = setUp([]);
    expect(() => next(0)).toThrow('at least one row');
    next(1, () => expect(() => cursor.next(1, () => {})).toThrow('one call of next at a time'));
  });
});
