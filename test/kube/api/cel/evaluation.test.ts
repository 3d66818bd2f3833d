// @module-tag extended
import fc from 'fast-check';
import { describe, expect, test, vi } from 'vitest';
import type { Value } from '../../../../src/kube/api/cel/index.js';
import { CompileError, CostExceeded, compile, DYN, evaluate, fromJson } from '../../../../src/kube/api/cel/index.js';
import { check, checkAsync } from '../../../support/vitest/fc.js';
import { shown } from './shown.js';

const numbers = Array.from({ length: 300 }, (_, i) => i);
const self = fromJson({ numbers, names: numbers.map((i) => `name-${i}`), map: { a: 1, b: 2 } });

function run(expression: string): Promise<{ value: Value; cost: number }> {
  return evaluate(compile(expression, new Map([['self', DYN]]), { isStored: true }), () => self);
}

describe('a long CEL evaluation', () => {
  test.each([
    'self.numbers.all(x, self.numbers.exists(y, x == y))',
    'self.numbers.map(x, self.numbers.filter(y, y > x).size())',
    'self.numbers.filter(x, x % 2 == 0).map(x, self.names[x]).join(",")',
    'self.numbers.exists_one(x, self.names.exists_one(n, n == "name-" + string(x)) && x == 7)',
    'self.map.all(k, self.numbers.map(y, y + self.map[k]).filter(z, z > 0).size() == 300) && self.numbers.exists(x, x == 299)',
    'self.map.transformMap(k, v, self.numbers.filter(x, x > v).size())["b"]',
    'self.numbers.exists(x, self.numbers.all(y, y / x >= 0))',
    'self.names.join("").matches("^(name-[0-9]+)*$") && self.numbers.all(x, self.names.size() > x)',
  ])('pauses without a change of result or cost: %s', async (expression) => {
    const whole = await run(expression);
    await new Promise((resolve) => setImmediate(resolve));
    let now = performance.now();
    const clock = vi.spyOn(performance, 'now').mockImplementation(() => (now += 1000));
    const pauses = vi.spyOn(globalThis, 'setImmediate');
    const paused = await run(expression).finally(() => clock.mockRestore());
    expect(pauses.mock.calls.length).toBeGreaterThan(10);
    pauses.mockRestore();
    expect(shown(paused.value)).toBe(shown(whole.value));
    expect(paused.cost).toBe(whole.cost);
  });

  test('yields to other requests promptly', async () => {
    let longest = 0;
    let last = process.cpuUsage();
    const timer = setInterval(() => {
      longest = Math.max(longest, process.cpuUsage(last).user / 1000);
      last = process.cpuUsage();
    }, 1);
    const costly = 'self.numbers.all(x, self.numbers.all(y, self.numbers.all(z, x + y + z >= 0)))';
    await expect(run(costly)).rejects.toThrow(CostExceeded);
    clearInterval(timer);
    // A turn takes 10 ms of CPU time. The threads of V8's compiler and collector count too.
    expect(longest).toBeLessThan(150);
  });
});

const doubled = (first: string, step: string, times: number) => `[${first}]${`.map(x, ${step})`.repeat(times)}`;
const MEGABYTE = doubled("'a'", 'x + x', 20);

describe('CEL work that is free in Kubernetes is charged in advance', () => {
  test.each([
    ['a format of a list that holds itself twice at each level', `'%s'.format(${doubled('1', '[x, x]', 40)})`],
    ['a join of one long text', `${MEGABYTE}.map(x, (self.numbers + self.numbers).map(y, x).join())`],
    ['a search in a long text', `${MEGABYTE}.all(x, x.matches('${'a{999}'.repeat(20)}b'))`],
    ['searches that may each read the rest of the text', `${doubled("'a'", 'x + x', 16)}.map(x, x.findAll('a'))`],
    ['rounds of constants', `self.numbers.all(x, self.numbers.all(y, ${'true && '.repeat(9000)}true))`],
    [
      'rounds that choose nothing',
      `self.numbers.all(x, self.numbers.all(y, [${'0,'.repeat(9000)}].filter(z, false) == []))`,
    ],
    ['calls that fail on a long text', `${MEGABYTE}.all(x, self.numbers.all(y, ip(x) == ip(x) || true))`],
    [
      'copies of the entries of a large map',
      '[self.numbers.transformMap(i, v, v)].all(m, self.numbers.all(x, self.numbers.all(y, y > 30 || [1].transformMapEntry(i, v, m).size() > 0)))',
    ],
    ['sizes of a long text', `${MEGABYTE}.all(x, self.numbers.all(y, size(x) > 0))`],
  ])('%s', async (_, expression) => {
    await expect(run(expression)).rejects.toThrow(CostExceeded);
  });
});

test.each([
  '1.5 in [1.5]',
  'null in [null]',
  "b'a' in [b'a']",
  '[1] in [[1]]',
  "duration('1h') in [duration('60m')]",
  '[null][0] == null',
  "{'a': null}['a'] == null && {'a': null}.a == null",
  'optional.of(null).value() == null',
  `{1: 2}[dyn(${doubled('1', '[x, x]', 40)})] == 2 || true`,
])('an expression with constants of any type is true: %s', async (expression) => {
  expect((await run(expression)).value).toBe(true);
});

test('a URL with half of a surrogate pair has a path', async () => {
  const program = compile('url(self).getEscapedPath()', new Map([['self', DYN]]));
  expect((await evaluate(program, () => '/\ud800')).value).toBe('/%EF%BF%BD');
});

test('sets.intersects with an empty list does not go through the other list, for which it does not pay', async () => {
  const numbers = new Proxy([1n, 2n], {
    get: (list, key) => (key === 'some' ? expect.unreachable() : Reflect.get(list, key)),
  });
  const program = compile('sets.intersects(self, [])', new Map([['self', DYN]]));
  expect((await evaluate(program, () => numbers)).value).toBe(false);
});

test('a CEL type that doubles at each step is refused', () => {
  expect(() => run(doubled('1', '{x: x}', 20))).toThrow('a type in the expression has more than 300 parts');
});

test('a CEL compile error lists the first hundred issues', () => {
  expect(() => run(`${'#'.repeat(300)}1`)).toThrow(/\n200 more errors were truncated$/);
});

describe('a CEL evaluation over the cost limit is cancelled', () => {
  test.each([
    'self.numbers.all(x, self.numbers.all(y, self.numbers.all(z, true)))',
    'self.names.map(x, self.names.join(",")).map(x, x.replace("n", "nnnnnnnnnnnnnnnnnnnn")).map(x, x.replace("n", "nnnnnnnnnnnnnnnnnnnn")).size() > 0',
    'self.names.all(x, self.names.all(y, self.names == self.names))',
  ])('%s', async (expression) => {
    await expect(run(expression)).rejects.toThrow('operation cancelled: actual cost limit exceeded');
  });
});

describe('arbitrary CEL text', () => {
  const words = fc.constantFrom(
    ...['self', 'a', '1', '2u', '1.5', '"x"', "b'y'", 'true', 'null', '(', ')', '[', ']', '{', '}', '.', '?', ':', ','],
    ...['+', '-', '*', '/', '%', '!', '&&', '||', '==', '<', 'in', 'has(', 'self.numbers.all(x, ', '.map(', '.size()'],
    ...['\\', '"', "'", '@', '\n', 'duration("1h")', 'optional.of(', 'type(', '.orValue(', 'é'],
  );
  test('is compiled, or refused with a position', () => {
    check(
      fc.property(fc.array(words, { maxLength: 12 }), (parts) => {
        const text = parts.join(' ');
        try {
          compile(text, new Map([['self', DYN]]));
        } catch (error) {
          if (!(error instanceof CompileError)) throw error;
          expect(error.message).toMatch(/^(compilation failed: ERROR: <input>:\d+:\d+|program instantiation failed): /);
        }
      }),
      { runs: 2000 },
    );
  });

  test('that compiles has a result', async () => {
    const atoms = fc.constantFrom('1', '2', 'self.numbers.size()', 'dyn("a")', '-3', 'self.map.a', 'self.none', '0');
    const { whole } = fc.letrec<{ whole: string }>((tie) => ({
      whole: fc.oneof(
        { maxDepth: 5 },
        atoms,
        fc
          .tuple(tie('whole'), fc.constantFrom('+', '-', '*', '/', '%'), tie('whole'))
          .map(([a, sign, b]) => `(${a} ${sign} ${b})`),
        fc.tuple(tie('whole'), tie('whole')).map(([a, b]) => `(${a} < ${b} ? ${a} : ${b})`),
        tie('whole').map((a) => `[${a}, 1][0]`),
      ),
    }));
    await checkAsync(
      fc.asyncProperty(whole, async (text) => {
        expect(shown((await run(text)).value)).toBeTypeOf('string');
      }),
      { runs: 300 },
    );
  });

  test('nested too deeply is refused', () => {
    const deep = `${'('.repeat(5000)}1${')'.repeat(5000)}`;
    expect(() => compile(deep, new Map())).toThrow('expression recursion limit exceeded: 250');
    expect(() => compile(`1${'+1'.repeat(5000)}`, new Map())).toThrow('expression recursion limit exceeded: 250');
  });
});

describe('CEL integers have 64 bits', () => {
  const ints = fc.bigInt({ min: -(1n << 63n), max: (1n << 63n) - 1n });
  test('sums and products overflow with an error', async () => {
    await checkAsync(
      fc.asyncProperty(ints, ints, async (a, b) => {
        for (const [sign, right] of [
          ['+', a + b],
          ['*', a * b],
          ['-', a - b],
        ] as const) {
          const { value } = await run(`(${a}) ${sign} (${b})`);
          const fits = BigInt.asIntN(64, right) === right;
          expect(fits ? value : shown(value)).toEqual(fits ? right : shown(value));
          expect(typeof value).toBe(fits ? 'bigint' : 'object');
        }
      }),
    );
  });
});
