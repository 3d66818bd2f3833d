import fc from 'fast-check';
import { expect, test } from 'vitest';
import { Heap } from '../../../../src/base/util/collections/heap.js';
import { check } from '../../../support/vitest/fc.js';

const ITEMS = 13;
const anyStep = fc.record({
  action: fc.constantFrom('place', 'place', 'place', 'remove', 'pop'),
  id: fc.nat(ITEMS - 1),
  due: fc.nat(20),
});

test('a heap has the first item on top after any order of additions, moves and removals', () => {
  check(
    fc.property(fc.array(anyStep, { maxLength: 80, size: 'max' }), (steps) => {
      const items = Array.from({ length: ITEMS }, (_, id) => ({ id, due: 0, heapIndex: -1 }));
      type Item = (typeof items)[number];
      const compare = (a: Item, b: Item): number => a.due - b.due || a.id - b.id;
      const heap = new Heap<Item>((a, b) => compare(a, b) < 0);
      let sorted: Item[] = [];
      for (const { action, id, due } of steps) {
        const item = items[id]!;
        const others = sorted.filter((other) => other !== item);
        if (action === 'place') {
          item.due = due;
          heap.place(item);
          sorted = [...others, item].sort(compare);
        } else if (action === 'remove') {
          heap.remove(item);
          sorted = others;
        } else expect(heap.pop()).toBe(sorted.shift());
        expect(heap.peek()).toBe(sorted[0]);
        expect([...heap.items].sort(compare)).toEqual(sorted);
      }
    }),
  );
});
