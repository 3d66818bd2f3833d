import { expect, test } from 'vitest';
import { until, untilPasses } from './until.js';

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
  // The time limit is the subject here.
  const isElected = () => false;
  await expect(until(isElected, 'a leader', 1)).rejects.toThrow('waited 1 ms in vain for: a leader');
  await expect(until(isElected, () => 'the log', 1)).rejects.toThrow('for: the log');
  await expect(until(() => isElected(), undefined, 1)).rejects.toThrow('for: () => isElected()');
});

test('until passes on an error of its condition', async () => {
  await expect(until(() => Promise.reject(new Error('refused')))).rejects.toThrow('refused');
});

test('untilPasses repeats a step that throws, and returns its result even if that is falsy', async () => {
  let tries = 0;
  const step = () => (++tries < 3 ? Promise.reject(new Error('not yet')) : 0);
  expect(await untilPasses(step)).toBe(0);
  expect(tries).toBe(3);
});

test('untilPasses throws the last error of a step that never passes', async () => {
  // The time limit is the subject here.
  await expect(untilPasses(() => Promise.reject(new Error('refused')), { timeout: 1 })).rejects.toThrow('refused');
});
