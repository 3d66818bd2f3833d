import fc from 'fast-check';
import { expect, test } from 'vitest';
import { CallTable } from '../../../../src/base/util/collections/call-table.js';
import { check } from '../../../support/vitest/fc.js';

test('a CallTable acts as a Map', () => {
  const step = fc.tuple(fc.constantFrom('set', 'set', 'delete', 'delete', 'clear'), fc.nat(6));
  check(
    fc.property(fc.array(step, { maxLength: 60 }), (steps) => {
      const table = new CallTable<number>();
      const map = new Map<number, number>();
      for (const [value, [method, id]] of steps.entries()) {
        for (const one of [table, map]) one[method](id, value);
        expect([table.size, table.has(id), table.get(id), [...table]]).toEqual([
          map.size,
          map.has(id),
          map.get(id),
          [...map],
        ]);
      }
    }),
  );
});

test('a CallTable can be emptied and filled while it is iterated', () => {
  const table = new CallTable<string>();
  for (let id = 0; id < 2000; id++) table.set(id, `${id}`);
  const seen: string[] = [];
  for (const [id, value] of table) {
    seen.push(value);
    table.delete(id);
    if (id === 1999) table.set(2000, '2000');
  }
  expect(seen).toEqual(Array.from({ length: 2001 }, (_, id) => `${id}`));
  expect([...table.values()]).toEqual([]);
});
