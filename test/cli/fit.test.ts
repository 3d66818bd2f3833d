import fc from 'fast-check';
import { expect, test } from 'vitest';
import { breakLines } from '../../src/tools/terminal/fit.js';

test('a status breaks between its parts, and a list of URLs after a comma', () => {
  expect(breakLines('leader a, term 3 | b lag 0 | faults: c is cut from the others', 40)).toBe(
    'leader a, term 3 | b lag 0\n  faults: c is cut from the others',
  );
  expect(breakLines('keel: starting; clients: http://a:2379,http://b:2379,http://c:2379', 40)).toBe(
    'keel: starting; clients: http://a:2379,\n  http://b:2379,http://c:2379',
  );
});

test("a table's row goes on below its second column", () => {
  expect(breakLines('  raft   1000 runs, 2000 steps', 20)).toBe('  raft   1000 runs,\n         2000 steps');
});

test.each([
  `"keel cluster stop --config '/a, b; c/file'"`,
  `export KUBECONFIG='/a, b. c/admin.kubeconfig'`,
  'etcdctl --endpoints https://a:2379,https://b:2379 --cacert ca.crt',
])('the command %s stays whole', (command) => {
  expect(breakLines(`keel: do this: ${command}`, 20)).toContain(command);
});

test('a text of short clauses fits, and loses no word', () => {
  const clause = fc.tuple(fc.stringMatching(/^[a-d]{1,8}( [a-d]{1,8})?$/), fc.constantFrom('; ', ', ', ': ', '. '));
  const property = fc.property(fc.array(clause), fc.integer({ min: 20, max: 100 }), (clauses, columns) => {
    const text = clauses.flat().join('').trimEnd();
    const fitted = breakLines(text, columns);
    expect(fitted.split('\n').filter((line) => line.length > columns)).toEqual([]);
    expect(fitted.replaceAll('\n  ', ' ')).toBe(text);
  });
  fc.assert(property);
});
