// @module-tag extended
/** What `keelctl history` and `diff` print. */
import { applyPatch } from 'diff';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { checkAsync } from '../../support/vitest/fc.js';
import { Store } from './support/store.js';

const store = new Store({ kind: 'keel' });

async function diffOf(before: string | Buffer, after: string | Buffer): Promise<string> {
  const from = await store.put('k', before);
  await store.put('k', after);
  return (await store.json(`diff k --from ${from}`)).changes[0]?.diff ?? '';
}

test('a delete of 10,000 keys is one line until its revision is asked for', async () => {
  await store.fill('/many/', 10_000);
  const compacted = await store.compact();
  const revision = await store.deletePrefix('/many/');
  await store.put('/many/new', '');
  expect((await store.ctl('history /many/ --prefix')).out.split('\n')).toEqual([
    `revision ${revision + 1}  created /many/new`,
    `revision ${revision}  deleted 10000 keys with the prefix /many/000 (--rev ${revision} lists them)`,
    `The history up to revision ${compacted} has been compacted.`,
    'To list older changes, add --snapshot FILE or --backup URL.',
    '',
  ]);
  expect((await store.ctl(`history /many/ --prefix --rev ${revision}`)).out.match(/deleted/g)).toHaveLength(10_000);
});

test('a limit keeps the newest revisions, and the output says that there are more', async () => {
  const revisions: { revision: number }[] = [];
  for (let i = 0; i < 7; i++) revisions.unshift({ revision: await store.put('limited', '') });
  for (const limit of [1, 2, 3, 6, 7]) {
    expect(await store.json(`history limited -n ${limit}`)).toMatchObject({
      more: limit < 7,
      revisions: revisions.slice(0, limit),
    });
  }
});

test('the diff of two JSON values turns the indented form of one into that of the other', () => {
  const json = fc.array(fc.jsonValue({ maxDepth: 3 }));
  const indented = (value: unknown): string => `${JSON.stringify(value, null, 2)}\n`;
  const property = fc.asyncProperty(json, json, async (a, b) => {
    expect(applyPatch(indented(a), await diffOf(JSON.stringify(a), JSON.stringify(b)))).toBe(indented(b));
  });
  return checkAsync(property, { runs: 25 });
});

test.each([
  ['large integers', '[9007199254740992]', '[9007199254740993]', '-  9007199254740992\n+  9007199254740993'],
  ['white space in JSON', '{"a":1}', '{"a": 1}', 'differ only in white space'],
  ['a final line feed', 'a', 'a\n', '-a\n\\ No newline at end of file\n+a'],
  ['binary values', 'a\0', 'k8s\0garbage', 'Binary values differ: 2 bytes -> 11 bytes'],
  ['deep JSON', `${'['.repeat(1000)}${']'.repeat(1000)}`, '[]', '@@ -1,1 +1,1 @@'],
  ['all of many lines', 'a\n'.repeat(50_000), 'b\n'.repeat(50_000), '@@ -1,50000 +1,50000 @@'],
])('a difference in %s is shown', async (_, before, after, wanted) => {
  expect(await diffOf(before, after)).toContain(wanted);
});

test('no command passes the control characters of a key or value to the terminal', async () => {
  const text = '\x1b]0;title\x07\r\u009b\u202e';
  const revision = await store.put(`/control/${text}`, text);
  for (const line of [
    'history /control/ --prefix',
    `diff /control/ --prefix --from ${revision - 1}`,
    `undo ${revision} --dry-run`,
  ]) {
    const [simple, json] = [await store.ctl(line), await store.ctl(`${line} -w json`)];
    expect(simple.out).toContain('\\x1b]0;title');
    expect(simple.out + json.out + json.err).toMatch(/^[\t\n -~]+$/);
  }
});
