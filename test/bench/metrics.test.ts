import { describe, expect, it } from 'vitest';
import { amountOf, FAILED, medianOf } from '../../bench/metrics.js';

describe('the median of the slices of a benchmark', () => {
  const idle = (memory: number, cpuMicros: number) => ({ ...amountOf(memory, 'MiB', ''), cpuMicros });

  it('is taken separately for memory and CPU time', () => {
    const median = medianOf([idle(64, 12), idle(63, 26), idle(65, 21)]);
    expect(median).toMatchObject({ amount: { value: 64 }, cpuMicros: 21, latency: null });
  });

  it('is taken separately for each quantile', () => {
    const run = (p50: number, p99: number) => ({ ...idle(1, 1), latency: { p50, p99, p999: p99, max: p99 } });
    expect(medianOf([run(1, 9), run(2, 94), run(3, 5)]).latency).toEqual({ p50: 2, p99: 9, p999: 9, max: 9 });
  });

  it('reports a failed slice even if it is not the median', () => {
    expect(medianOf([idle(64, 12), FAILED, idle(65, 21)]).failed).toBe(1);
  });
});
