import { describe, expect, it } from 'vitest';
import { amountOf, FAILED, medianOf } from '../../bench/metrics.js';

describe('the median of repetitions', () => {
  const idle = (memory: number, cpuMicros: number) => ({ ...amountOf(memory, 'MiB', ''), cpuMicros });

  it('takes memory and CPU time each from its own middle', () => {
    const median = medianOf([idle(64, 12), idle(63, 26), idle(65, 21)]);
    expect(median).toMatchObject({ amount: { value: 64 }, cpuMicros: 21, latency: null });
  });

  it('takes each quantile from its own middle', () => {
    const run = (p50: number, p99: number) => ({ ...idle(1, 1), latency: { p50, p99, p999: p99, max: p99 } });
    expect(medianOf([run(1, 9), run(2, 94), run(3, 5)]).latency).toEqual({ p50: 2, p99: 9, p999: 9, max: 9 });
  });

  it('shows the failure of a repetition that is not the middle one', () => {
    expect(medianOf([idle(64, 12), FAILED, idle(65, 21)]).failed).toBe(1);
  });
});
