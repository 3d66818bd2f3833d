import { expect, test } from 'vitest';
import { formatDuration, parseDuration } from '../../../src/base/go/duration.js';

// Answers of Go 1.26: time.ParseDuration's error, or the nanoseconds and their String().
test.each([
  ['', 'time: invalid duration ""'],
  ['0', '0 0s'],
  ['+0', '0 0s'],
  ['-0', '0 0s'],
  ['00', 'time: missing unit in duration "00"'],
  ['.s', 'time: invalid duration ".s"'],
  ['1.s', '1000000000 1s'],
  ['.5s', '500000000 500ms'],
  ['1..5s', 'time: missing unit in duration "1..5s"'],
  ['1.5.5s', 'time: missing unit in duration "1.5.5s"'],
  ['1μs', '1000 1µs'],
  ['1µs', '1000 1µs'],
  ['1d', 'time: unknown unit "d" in duration "1d"'],
  ['1 s', 'time: unknown unit " s" in duration "1 s"'],
  ['1é', 'time: unknown unit "\\xc3\\xa9" in duration "1\\xc3\\xa9"'],
  ['0.3333333333333333333h', '1200000000000 20m0s'],
  ['0.1ns', '0 0s'],
  ['2562047h47m16.854775807s', '9223372036854775807 2562047h47m16.854775807s'],
  ['2562047h47m16.854775808s', 'time: invalid duration "2562047h47m16.854775808s"'],
  ['-2562047h47m16.854775808s', '-9223372036854775808 -2562047h47m16.854775808s'],
  ['9223372036854775809', 'time: invalid duration "9223372036854775809"'],
  ['1h-1m', 'time: unknown unit "h-" in duration "1h-1m"'],
])('the duration %j is read and printed as by Go', (text, answer) => {
  const parsed = parseDuration(text);
  expect(typeof parsed === 'string' ? parsed : `${parsed} ${formatDuration(parsed)}`).toBe(answer);
});

test('the error for a very long duration quotes only its beginning', () => {
  expect(parseDuration('é'.repeat(100_000))).toBe(`time: invalid duration "${'\\xc3\\xa9'.repeat(256)}"...`);
});
