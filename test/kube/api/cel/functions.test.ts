// @module-tag extended
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { acceptsArgs, functions } from '../../../../src/kube/api/cel/functions/index.js';
import type { Value } from '../../../../src/kube/api/cel/index.js';
import { CostExceeded, fromJson, Optional } from '../../../../src/kube/api/cel/index.js';
import { Meter } from '../../../../src/kube/api/cel/run.js';
import { ComputedMap, kindOf, Span, Time, TypeValue, Uint } from '../../../../src/kube/api/cel/values.js';
import { check } from '../../../support/vitest/fc.js';

const texts = fc.oneof(
  fc.string({ unit: 'binary', maxLength: 12 }),
  fc.constantFrom(
    '1h',
    '-1.5',
    '10.0.0.0/8',
    '::1',
    'https://a.b:1/c?d=e',
    '1.2.3-a',
    '%.999f %s %x %e %d',
    '(',
    '1Gi',
  ),
  fc.constantFrom('2024-02-29T00:00:00Z', 'Europe/Berlin', '+01:00', 'a'.repeat(300), 'v1', '%', '%.f', '1/2/3', 'é😀'),
);
const ints = fc.oneof(fc.bigInt({ min: -(1n << 63n), max: (1n << 63n) - 1n }), fc.bigInt({ min: -3n, max: 9n }));
const scalars: fc.Arbitrary<Value> = fc.oneof(
  texts,
  ints,
  fc.double(),
  fc.boolean(),
  fc.constant(null),
  ints.map((n) => new Uint(BigInt.asUintN(64, n))),
  fc.bigInt({ min: -62135596800n, max: 253402300799n }).map((n) => new Time(n * 1_000_000_000n + 5n)),
  ints.map((n) => new Span(n)),
  texts.map((text) => Buffer.from(text)),
  fc.constant(new TypeValue('int')),
);
const values: fc.Arbitrary<Value> = fc.oneof(
  { weight: 5, arbitrary: scalars },
  fc.array(scalars, { maxLength: 4 }),
  scalars.map((value) => new Optional(value)),
  fc.constant(Optional.NONE),
  scalars.map((value) => {
    const map = new ComputedMap();
    map.add('a', value);
    return map;
  }),
  fc.jsonValue({ maxDepth: 2 }).map((json) => fromJson(json as never)),
);

test('no CEL function throws, whatever its arguments', () => {
  const all = [...functions.values()].flat();
  expect(all.length).toBeGreaterThan(200);
  /** Results of functions are arguments of others: addresses, quantities. */
  const made = new Map<string, Value>();
  check(
    fc.property(fc.constantFrom(...all), fc.array(values, { minLength: 3, maxLength: 3 }), (overload, given) => {
      const args = overload.params.map(({ kind }, i) => made.get(kind) ?? given[i]!);
      if (!acceptsArgs(overload, args)) return;
      const meter = new Meter(1_000_000);
      try {
        const result = overload.call(...args, meter);
        meter.spend(overload.cost(args, result));
        if (kindOf(result).includes('.')) made.set(kindOf(result), result);
      } catch (error) {
        if (!(error instanceof CostExceeded)) throw error;
      }
    }),
    { runs: 30_000 },
  );
});
