import { expect, test } from 'vitest';
import { partsOf } from '../../../src/store/rpc/streaming/event-parts.js';

function lettersOf(text: string): Buffer[] {
  const memory = Buffer.alloc(text.length, text);
  return [...text].map((_, at) => memory.subarray(at, at + 1));
}

const [a, b, c, d] = lettersOf('abcd') as [Buffer, Buffer, Buffer, Buffer];

test('events that are neighbours in memory are one part, without a copy', () => {
  const parts = partsOf([b, c, d]);
  expect(parts.map(String)).toEqual(['bcd']);
  expect(parts[0]!.buffer).toBe(a.buffer);
});

test('a part ends at a gap, and at an event in other memory', () => {
  const other = lettersOf('wxyz');
  const lists = [[a, b, d], [b, a], [a, other[1]!, other[2]!, d], [a], []];
  expect(lists.map((events) => partsOf(events).join('|'))).toEqual(['ab|d', 'b|a', 'a|xy|d', 'a', '']);
});
