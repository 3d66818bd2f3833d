import { expect, test } from 'vitest';
import { until } from './until.js';

test('until looks again until its condition holds', async () => {
  let looks = 0;
  await until(async () => ++looks === 3);
  expect(looks).toBe(3);
});

test('until returns the value that its condition gave', async () => {
  const answers = [undefined, 'm2'];
  expect(await until(() => answers.shift())).toBe('m2');
});

test('until names what it waited for in vain', async () => {
  const isElected = () => false;
  await expect(until(isElected, 'a leader', 1)).rejects.toThrow('waited 1 ms in vain for: a leader');
  await expect(until(isElected, () => 'the log', 1)).rejects.toThrow('for: the log');
  await expect(until(() => isElected(), undefined, 1)).rejects.toThrow('for: () => isElected()');
});

test('until passes on an error of its condition', async () => {
  await expect(until(() => Promise.reject(new Error('refused')))).rejects.toThrow('refused');
});
