import { expect, test } from 'vitest';
import { partsOf } from '../../../src/store/rpc/event-parts.js';

function turn() {
  const deferred: (() => void)[] = [];
  const timers = { defer: (fn: () => void) => void deferred.push(fn) };
  return {
    parts: (events: Buffer[]) => partsOf(events, Buffer.concat(events).length, timers),
    end() {
      for (const fn of deferred.splice(0)) fn();
    },
  };
}

const [a, b, c] = ['a', 'b', 'c'].map((text) => Buffer.from(text)) as [Buffer, Buffer, Buffer];

test('streams share one buffer for the same small events, until the turn ends', () => {
  const { parts, end } = turn();
  const first = parts([a, b]);
  expect(first.map(String)).toEqual(['ab']);
  expect(parts([a, b])[0]).toBe(first[0]);
  end();
  expect(parts([a, b])[0]).not.toBe(first[0]);
  end();
});

test('a stream gets its own events, even if they begin like those of another', () => {
  const { parts, end } = turn();
  const lists = [
    [a, b],
    [a, c],
    [a, c, b],
    [a, c],
  ];
  expect(lists.map((events) => parts(events).join('|'))).toEqual(['ab', 'ac', 'acb', 'ac']);
  end();
});

test('large events are not copied', () => {
  const events = [Buffer.alloc(512), Buffer.alloc(512)];
  expect(turn().parts(events)).toBe(events);
});
