import fc from 'fast-check';
import * as v from 'valibot';
import { expect, test } from 'vitest';
import type { StandardSchema } from '../../src/client/formats.js';
import { json } from '../../src/client/formats.js';

/** Reads a stored text, changes the value and returns the text that `update` would write. */
async function updated(
  stored: string,
  change: (old: any) => unknown,
  schema?: StandardSchema<any, any>,
): Promise<string> {
  const format = json(schema);
  const bytes = Buffer.from(stored);
  const written = format.encode('k', change(await format.decode('k', bytes)));
  return `${await format.keepHidden!('k', bytes, written)}`;
}

const list = v.array(v.object({ id: v.number() }));
const renamed = v.pipe(
  v.object({ old_name: v.optional(v.string()) }),
  v.transform(({ old_name }) => ({ name: old_name })),
);

test.each<[string, string, (old: any) => unknown, StandardSchema<any, any> | undefined, string]>([
  [
    'nested unknown fields',
    '{"a":{"b":1,"x":2}}',
    () => ({ a: { b: 5 } }),
    v.object({ a: v.object({ b: v.number() }) }),
    '{"a":{"b":5,"x":2}}',
  ],
  ['a field named __proto__', '{"__proto__":1}', (old) => old, v.object({}), '{"__proto__":1}'],
  [
    'elements that move',
    '[{"id":1,"x":1},{"id":2,"x":2}]',
    ([a, b]) => [{ id: 3 }, b, a],
    list,
    '[{"id":3},{"id":2,"x":2},{"id":1,"x":1}]',
  ],
  ['the element that stays', '[{"id":1,"x":1},{"id":2,"x":2}]', ([, b]) => [b], list, '[{"id":2,"x":2}]'],
  [
    'the spelling of numbers',
    '\uFEFF[1.0, 1e2, 9007199254740993.0, 7]',
    (old) => [...old.slice(0, 3), 8],
    undefined,
    '[1.0,1e2,9007199254740993.0,8]',
  ],
  ['digits in a changed element', '[{"a":1.10,"b":1}]', ([old]) => [{ ...old, b: 2 }], undefined, '[{"a":1.10,"b":2}]'],
  ['no field that the schema knows under another name', '{"old_name":"a"}', () => ({}), renamed, '{}'],
])('a value that is written back keeps %s (T3)', async (_, stored, change, schema, written) => {
  expect(await updated(stored, change, schema)).toBe(written);
});

const job = v.object({ runs: v.number() });
const computing = (compute: (job: any) => object, input: any = job) => v.pipe(input, v.transform(compute));
let counter = 0;

test.each<[string, StandardSchema<any, any>]>([
  ['a default that is a new id', v.object({ runs: v.number(), id: v.optional(v.string(), () => `${Math.random()}`) })],
  ['the time', computing((job) => ({ ...job, at: new Date(counter++ >> 1) }))],
  ['a value that alternates', computing((job) => ({ ...job, isOdd: counter++ % 2 }))],
  ['a bigint', computing(({ runs }) => ({ runs, big: BigInt(runs) }))],
  ['a Map', computing((job) => new Map(Object.entries(job)))],
  ['a field with the name of an unknown one', computing((job) => ({ ...job, owner: 'computed' }))],
  ['a value that contains itself', computing((job) => Object.assign(job, { self: job }))],
])('unknown fields are kept if the schema computes %s (T3)', async (_, schema) => {
  expect(await updated('{"runs":1,"owner":"ann"}', () => ({ runs: 2 }), schema)).toBe('{"runs":2,"owner":"ann"}');
});

test('a renamed field is cleared, and the unknown fields beside it are kept (T3)', async () => {
  const input = v.object({ runs: v.number(), last_error: v.optional(v.string()) });
  const schema = computing(({ runs, last_error }) => ({ runs, lastError: last_error, at: counter++ }), input);
  const stored = '{"a":1,"runs":1,"last_error":"timeout","b":2}';
  expect(await updated(stored, () => ({ runs: 2 }), schema)).toBe('{"runs":2,"a":1,"b":2}');
});

test('unknown fields are kept inside an object that the schema renames (T3)', async () => {
  const schema = computing(({ last_job }) => ({ lastJob: last_job }), v.object({ last_job: job }));
  const written = await updated('{"last_job":{"runs":1,"x":1}}', () => ({ last_job: { runs: 2 } }), schema);
  expect(written).toBe('{"last_job":{"runs":2,"x":1}}');
});

test('an object is deleted together with its unknown fields (T3)', async () => {
  expect(await updated('{"job":{"runs":1,"x":1},"y":1}', () => ({}), v.object({ job: v.optional(job) }))).toBe(
    '{"y":1}',
  );
});

test.each<[string, string, unknown, StandardSchema<any, any>]>([
  [
    'that the new variant of a union would take for its own',
    '{"kind":"a","x":1}',
    { kind: 'b' },
    v.variant('kind', [
      v.object({ kind: v.literal('a') }),
      v.object({ kind: v.literal('b'), x: v.optional(v.number()) }),
    ]),
  ],
  [
    'that the schema only counts',
    '{"runs":1,"x":1}',
    { runs: 2 },
    computing((job) => ({ runs: job.runs, size: Object.keys(job).length }), v.looseObject({})),
  ],
  [
    'in an array that the schema renames',
    '{"old_ids":[{"id":1,"x":1}]}',
    { old_ids: [{ id: 1 }] },
    computing(({ old_ids }) => ({ ids: old_ids }), v.object({ old_ids: list })),
  ],
  [
    'in an element that the schema filters out',
    '[{"id":1},{"id":2}]',
    [{ id: 2 }],
    computing((all) => all.filter(({ id }: { id: number }) => id > 1), list),
  ],
])('a value is refused rather than written without a field %s (T3)', async (_, stored, value, schema) => {
  await expect(updated(stored, () => value, schema)).rejects.toThrow('would lose fields');
});

test('a change to an element with unknown fields is refused (T3)', async () => {
  await expect(updated('[{"id":1,"x":1}]', () => [{ id: 2 }], list)).rejects.toThrow('would lose fields');
});

test('without a schema, what is written back means exactly what the program wrote (T3)', async () => {
  const plain = (value: unknown) => JSON.parse(JSON.stringify(value));
  await fc.assert(
    fc.asyncProperty(fc.jsonValue(), fc.jsonValue(), fc.jsonValue(), async (same, old, next) => {
      const stored = JSON.stringify({ same, list: [old, same], old }, null, 1);
      const value = { same, list: [same, next], old: next };
      expect(JSON.parse(await updated(stored, () => value))).toEqual(plain(value));
    }),
  );
});
