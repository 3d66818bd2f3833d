import { expect, test } from 'vitest';
import { GatheredReads } from '../../../../src/base/env/disk/gathered-reads.js';

type Answer = string | string[];

/** A store of the rows 'a' to 'z' that cannot read 'x', and its calls. */
function gathered() {
  const calls: string[][] = [];
  const reads = new GatheredReads(async (keys) => {
    const names = keys.map(String);
    calls.push(names);
    if (names.includes('x')) throw new Error('EIO');
    return keys.map((key) => (/^[a-z]/.test(key.toString()) ? Buffer.from(`value of ${key}`) : undefined));
  });
  const read = (...keys: string[]): Promise<Answer> =>
    new Promise((done) =>
      reads.add(
        keys.map((key) => Buffer.from(key)),
        (err, values) => done(err === null ? values.map(String) : (err as Error).message),
      ),
    );
  return { calls, reads, read };
}

test('reads of one turn share a call to the store, and each gets its own values', async () => {
  const { calls, read } = gathered();
  const answers = await Promise.all([read('a', 'b'), read('1'), read('c')]);
  expect(answers).toEqual([['value of a', 'value of b'], ['undefined'], ['value of c']]);
  expect(calls).toEqual([['a', 'b', '1', 'c']]);
  expect(await read('d')).toEqual(['value of d']);
  expect(calls.length).toBe(2);
});

test('an unreadable row fails only the read that asked for it', async () => {
  const { calls, read } = gathered();
  expect(await Promise.all([read('a'), read('b', 'x'), read('c')])).toEqual([['value of a'], 'EIO', ['value of c']]);
  expect(calls.length).toBe(4);
  expect(await read('x')).toBe('EIO');
  expect(calls.length).toBe(5);
});

test('gathered reads are limited in size, and issue() sends them at once', async () => {
  const { calls, reads, read } = gathered();
  const many = Promise.all(Array.from({ length: 300 }, (_, i) => read(`k${i}`)));
  reads.issue();
  expect(calls.map(({ length }) => length)).toEqual([128, 128, 44]);
  expect((await many).flat().at(-1)).toBe('value of k299');
  reads.issue();
  expect(calls.length).toBe(3);
});
