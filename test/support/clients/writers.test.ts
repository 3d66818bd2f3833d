import { expect, test } from 'vitest';
import { expectNoneLost, Writers } from './writers.js';

test('the writers remember every acknowledged write and no other', async () => {
  const stored: string[] = [];
  const writeEveryOther = async (n: number, writer: number) => {
    if (n % 2 === 0) return undefined;
    stored.push(`${writer}/${n}`);
    return `${writer}/${n}`;
  };
  const writers = new Writers(writeEveryOther, { count: 2, pauseMs: 1 });
  await writers.waitForMore(4);
  await writers.stop();
  expect(writers.acknowledged).toEqual(stored);
  expect(stored).toEqual(expect.arrayContaining(['0/1', '1/1']));
});

test('an error of a write fails the test', async () => {
  const writers = new Writers(() => Promise.reject(new Error('applied twice')));
  await expect(writers.stop()).rejects.toThrow('applied twice');
});

test('the check fails if an acknowledged key is missing, or if nothing was acknowledged', () => {
  expectNoneLost(['a', 'b'], ['a', 'b', 'unanswered'], 'm1');
  expect(() => expectNoneLost(['a', 'b'], ['a', 'unanswered'], 'm1')).toThrow('acknowledged writes are missing at m1');
  expect(() => expectNoneLost([], ['unanswered'], 'm1')).toThrow('no write was acknowledged');
});
