import { expect, test } from 'vitest';
import { Sampler } from '../../../../src/base/util/time/sampler.js';

test('a sampled log writes a hundred lines a second, then every hundredth', () => {
  const sampler = new Sampler();
  const written = (from: number, count: number): number => {
    let n = 0;
    for (let i = 0; i < count; i++) if (sampler.take(from + i / count)) n++;
    return n;
  };
  expect(written(5000, 100)).toBe(100);
  expect(written(5500, 99)).toBe(0);
  expect(written(5900, 901)).toBe(10);
  expect(written(6000, 50)).toBe(50);
});
