import fc from 'fast-check';
import * as v from 'valibot';
import { expect, test } from 'vitest';
import type { StandardSchema } from '../../../src/client/values/formats.js';
import { json } from '../../../src/client/values/formats.js';

/** Reads a stored text, changes the value and returns the text that `update` would write. */
async function updated(
  stored: string,
  change: (old: any) => unknown,
  schema?: StandardSchema<any, any>,
): Promise<string> {
  const format = json(schema);
  const bytes = Buffer.from(stored);
  const old = await format.decode('k', bytes);
  const showsAll = format.showsAll!(bytes, old);
  const written = format.encode('k', change(old));
  return `${showsAll ? written : await format.keepHidden!('k', bytes, written)}`;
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
const computing = (compute: (job: any) => object, input: any = job): any => v.pipe(input, v.transform(compute));
let counter = 0;
const byId = (a: any, b: any) => a.id - b.id;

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
    'in an array that the schema filters',
    '[{"id":1},{"id":2,"x":1}]',
    [{ id: 2 }],
    computing((all) => all.filter(({ id }: { id: number }) => id > 1), list),
  ],
  [
    'in an array that the schema sorts',
    '[{"id":2,"x":2},{"id":1,"x":1}]',
    [{ id: 1 }, { id: 2 }],
    computing((all) => all.sort(byId), list),
  ],
  [
    'that the schema checks but never shows, in a changed element',
    '[{"id":1,"hash":"a"}]',
    [{ id: 2 }],
    v.array(computing(({ id }) => ({ id }), v.object({ id: v.number(), hash: v.optional(v.string()) }))),
  ],
])('a value is refused rather than written without a field %s (T3)', async (_, stored, value, schema) => {
  await expect(updated(stored, () => value, schema)).rejects.toThrow('would lose fields');
});

const SEAT = { id: v.number(), left_at: v.optional(v.object({ day: v.number() })), note: v.optional(v.string()) };
const camel = ({ id, left_at, note }: any) => ({ id, leftAt: left_at, note });
const snake = ({ id, leftAt, left_at = leftAt, note }: any) => ({ id, left_at, note });

/** Ordinary schemas for a list of seats, each with the way from its result back to a list. */
const LISTS: [string, (seat: any) => StandardSchema<any, any>, (result: any) => any[]][] = [
  ['only checks', (seat) => v.array(seat), (all) => all],
  [
    'filters by a value',
    (seat) => computing((all) => all.filter(({ id }: any) => id > 2), v.array(seat)),
    (all) => all,
  ],
  [
    'filters by a field',
    (seat) => computing((all) => all.filter((one: any) => !one.left_at), v.array(seat)),
    (all) => all,
  ],
  ['keeps the last two', (seat) => computing((all) => all.slice(-2), v.array(seat)), (all) => all],
  ['sorts', (seat) => computing((all) => all.sort(byId), v.array(seat)), (all) => all],
  ['renames fields', (seat) => v.array(computing(camel, seat)), (all) => all],
  ['wraps the list', (seat) => computing((all) => ({ all, at: counter++ }), v.array(seat)), ({ all }) => all],
  ['makes a Set', (seat) => computing((all) => new Set(all), v.array(seat)), (set) => [...set]],
  ['makes a Map', (seat) => computing((all) => new Map(all.entries()), v.array(seat)), (map) => [...map.values()]],
];

const seats = fc.uniqueArray(
  fc.record(
    { id: fc.nat(6), left_at: fc.record({ day: fc.nat(3) }), note: fc.constantFrom('a', 'b') },
    { requiredKeys: ['id'] },
  ),
  { selector: ({ id }) => id },
);
const changes = fc.constantFrom<(all: any[]) => any[]>(
  (all) => [...all, { id: 9 }],
  (all) => all.slice(1),
  (all) => all.map(({ id }) => ({ id })),
  (all) => all.map((seat) => ({ ...seat, note: 'new' })).reverse(),
);

test.each(LISTS)(
  'a list without unknown fields is written as it is, if the schema %s (T3)',
  async (_, listOf, toList) => {
    const kinds = fc.constantFrom(v.object(SEAT), v.looseObject(SEAT), v.strictObject(SEAT));
    const property = fc.asyncProperty(seats, kinds, changes, async (stored, seat, change) => {
      let meant = '';
      const update = (old: unknown) => JSON.parse((meant = JSON.stringify(change(toList(old).map(snake)))));
      expect(await updated(JSON.stringify(stored), update, listOf(seat))).toBe(meant);
    });
    await fc.assert(property, { numRuns: 50 });
  },
);

test.each(LISTS)(
  'no element that stays loses an unknown field or gets that of another, if the schema %s (T3)',
  async (_, listOf, toList) => {
    const property = fc.asyncProperty(seats, changes, async (known, change) => {
      const stored = JSON.stringify(known.map((seat) => ({ ...seat, x: seat.id })));
      const update = (old: unknown) => change(toList(old).map(snake));
      const written = await updated(stored, update, listOf(v.object(SEAT))).catch((err) => {
        expect(err.message).toContain('would lose fields');
        return '[]';
      });
      for (const { id, x } of JSON.parse(written)) expect(x).toBe(id === 9 ? undefined : id);
    });
    await fc.assert(property, { numRuns: 50 });
  },
);

const manyDays = JSON.stringify(Object.fromEntries(Array.from({ length: 100 }, (_, i) => [`user${i}`, i])));
const asDate = computing((day) => new Date(day), v.number());
const optionalNumber = v.optional(v.number());

test.each<[string, string, unknown, StandardSchema<any, any>]>([
  [
    'turns a record into a list',
    '{"a":1,"b":2}',
    { b: 2 },
    computing(Object.entries, v.record(v.string(), v.number())),
  ],
  [
    'reads null as a missing field',
    '[{"id":1,"note":null}]',
    [{ id: 2 }],
    v.array(
      computing(
        ({ id, note }) => ({ id, note: note ?? undefined }),
        v.object({ id: v.number(), note: v.nullish(v.string()) }),
      ),
    ),
  ],
  ['converts the values of a large record', manyDays, { user1: 1 }, v.record(v.string(), asDate)],
  [
    'converts a field that is cleared in many objects',
    manyDays.replace(/:(\d+)/g, ':{"day":$1}'),
    JSON.parse(manyDays.replace(/:\d+/g, ':{}')),
    v.record(v.string(), v.object({ day: v.optional(asDate) })),
  ],
  [
    'prefers one field to an older one',
    '{"ms":1,"old":2}',
    {},
    computing(({ ms, old }) => ({ time: ms ?? old }), v.object({ ms: optionalNumber, old: optionalNumber })),
  ],
  [
    'converts an older version of the value',
    '{"first":"a","last":"b"}',
    { name: 'c' },
    v.union([
      computing(({ first, last }) => ({ name: first + last }), v.object({ first: v.string(), last: v.string() })),
      v.object({ name: v.string() }),
    ]),
  ],
])('known fields that the program leaves out are deleted, if the schema %s (T3)', async (_, stored, value, schema) => {
  expect(JSON.parse(await updated(stored, () => value, schema))).toEqual(value);
});

test('a list that the schema filters keeps its digits, and needs no field that only filtered elements have (T3)', async () => {
  const schema = computing((all) => all.slice(1), v.array(v.looseObject({ id: v.number() })));
  expect(await updated('[{"id":1,"x":{"y":1}},{"id":2.50}]', (old) => old, schema)).toBe('[{"id":2.50}]');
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

test('a number keeps its spelling, however it is written and wherever it stands (T3)', async () => {
  const number = fc.stringMatching(/^-?(0|[1-9]\d{0,14})(\.\d{1,20})?([eE][+-]?\d{1,2})?$/);
  const place = fc.constantFrom('N', ' N\n', '[N]', '[1.5,N,2]', '{"a":N}', '{"a":\tN ,"b":"1.0"}');
  const property = fc.asyncProperty(
    fc.oneof(number, fc.constantFrom('-0', '0.0000001', '1000000000000000000000', '0.10000000000000001')),
    place,
    async (spelling, around) => {
      const stored = around.replace('N', spelling);
      expect(await updated(stored, (old) => old)).toBe(stored.replace(/\s/g, ''));
    },
  );
  await fc.assert(property, { numRuns: 300 });
});
