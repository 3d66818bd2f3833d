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
