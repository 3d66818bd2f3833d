import { describe, expect, it } from 'vitest';
import { matchesPattern, patternProblem } from '../../../src/kube/api/pattern.js';

describe('patterns of schemas', () => {
  it.each<[pattern: string, value: string, found: boolean]>([
    ['b', 'abc', true],
    ['^b', 'abc', false],
    ['(?i)^[[:alnum:]]+\\z', 'AbC9', true],
    ['(?i)^[[:alnum:]]+\\z', 'a-b', false],
    ['^(?P<first>a)b$', 'ab', true],
    ['^.$', '😀', true],
    ['^a$', 'a\n', false],
    ['^[[:^digit:]]+$', 'abc', true],
  ])('%s in %j: %s', (pattern, value, found) => {
    expect(matchesPattern(pattern, value)).toBe(found);
  });

  it.each(['a{1000}'.repeat(60), `(${'ab'.repeat(40)}){1,999}`, `(${'[)]\\)\\Q)\\E'.repeat(30)}){999}`])(
    'a short pattern with a huge program is refused: %#',
    (pattern) => expect(patternProblem(pattern)).toBe('error parsing regexp: expression too large'),
  );

  it.each([
    ['(', 'error parsing regexp: missing closing ): `(`'],
    ['+', 'error parsing regexp: missing argument to repetition operator: `+`'],
    ['(?=a)b', 'error parsing regexp: invalid or unsupported Perl syntax: `(?=`'],
    ['(a)\\1', 'error parsing regexp: invalid escape sequence: `\\1`'],
  ])('%s is refused', (pattern, problem) => {
    expect(patternProblem(pattern)).toBe(problem);
    expect(matchesPattern(pattern, 'ab')).toBe(false);
  });

  it('takes no longer for input that would cause backtracking', () => {
    const before = process.cpuUsage();
    expect(matchesPattern('^(a+)+$', `${'a'.repeat(40)}!`)).toBe(false);
    expect(process.cpuUsage(before).user).toBeLessThan(2e6);
  });
});
