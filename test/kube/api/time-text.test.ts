import { describe, expect, test } from 'vitest';
import { canonicalMicroTime, canonicalTime, microTimeText, timeText } from '../../../src/kube/api/time-text.js';

describe('times', () => {
  test.each([
    ['2026-07-01T10:00:00Z', '2026-07-01T10:00:00Z'],
    ['2026-07-01T10:00:00.999Z', '2026-07-01T10:00:00Z'],
    ['2026-07-01T10:00:00+02:00', '2026-07-01T08:00:00Z'],
    ['2026-01-01T00:30:00-05:30', '2026-01-01T06:00:00Z'],
    ['2024-02-29T00:00:00Z', '2024-02-29T00:00:00Z'],
    ['0001-01-01T00:00:00Z', '0001-01-01T00:00:00Z'],
    ['2026-02-29T00:00:00Z', undefined],
    ['2026-13-01T00:00:00Z', undefined],
    ['2026-07-01T24:00:00Z', undefined],
    ['2026-07-01 10:00:00Z', undefined],
    ['2026-07-01T10:00:00', undefined],
    ['2026-07-01T10:00:00+02:60', undefined],
    ['', undefined],
  ])('%s is %s', (text, canonical) => {
    expect(canonicalTime(text)).toBe(canonical);
  });

  test('of a Lease have six decimals', () => {
    expect(canonicalMicroTime('2026-07-01T10:00:00.123456+01:00')).toBe('2026-07-01T09:00:00.123456Z');
    for (const decimals of ['', '.123', '.1234567'])
      expect(canonicalMicroTime(`2026-07-01T10:00:00${decimals}Z`)).toBeUndefined();
  });

  test('beyond four-digit years are cut', () => {
    expect(timeText(-(10 ** 15))).toBe('0001-01-01T00:00:00Z');
    expect(microTimeText(10 ** 15, 7)).toBe('9999-12-31T23:59:59.000007Z');
  });
});
