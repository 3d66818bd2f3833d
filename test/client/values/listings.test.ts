import fc from 'fast-check';
import { expect, test } from 'vitest';
import type { KeelError, PageOptions, Values } from '../../../src/client/index.js';
import { Compare, Op } from '../../../src/client/index.js';
import { cursorOf } from '../../../src/client/values/listings.js';
import { describeStores } from '../../support/servers/stores.js';
import { codeOf, compactAll, oneMember } from '../one-member.js';

const BYTES = ['\0', 'a', 'b', '\xff'];
const bytesOf = (text: string) => Buffer.from(text, 'latin1');
const upTo = (maxLength: number) => fc.string({ unit: fc.constantFrom(...BYTES), maxLength });

async function walk<T>(view: Values<T>, prefix: string | Buffer, options: PageOptions): Promise<T[]> {
  const values: T[] = [];
  let { cursor } = options;
  do {
    const page = await view.page(prefix, { ...options, cursor });
    values.push(...page.entries.map(({ value }) => value));
    cursor = page.cursor;
    expect(encodeURIComponent(`${cursor}`)).toBe(`${cursor}`);
  } while (cursor !== undefined && values.length < 1000);
  return values;
}

describeStores('the listings of a typed view', (kind) => {
  const { connect } = oneMember(kind);

  // This is the first test, since it lists the whole store.
  test('pages have each key of their prefix once, and no cursor leads to another key (S3, S4)', async () => {
    const client = connect();
    const longer = (keys: string[]) => keys.flatMap((key) => BYTES.map((byte) => key + byte));
    const keys = [...BYTES, ...longer(BYTES), ...longer(longer(BYTES))].sort();
    await client.txn({ success: keys.map((key) => Op.put(bytesOf(key), JSON.stringify(key))) });
    const listings = fc.tuple(upTo(1), upTo(2), fc.boolean(), fc.integer({ min: 2, max: 30 }), upTo(2));
    const property = fc.asyncProperty(listings, async ([namespace, prefix, reverse, limit, rest]) => {
      const view = client.namespace(bytesOf(namespace)).json<string>();
      const start = namespace + prefix;
      const inside = keys.filter((key) => key.startsWith(start) && key !== namespace);
      if (reverse) inside.reverse();
      expect(await walk(view, bytesOf(prefix), { limit, reverse })).toEqual(inside);

      const cursor = cursorOf(`${reverse ? '<' : '>'}${start}`, bytesOf(rest));
      const behind = inside.filter((key) => (reverse ? key < start + rest : key > start + rest));
      const found = await walk(view, bytesOf(prefix), { cursor, reverse }).catch((err) => {
        expect(err.message).toContain('the cursor is damaged');
        return [];
      });
      expect(found).toEqual(behind);
    });
    const examples: [[string, string, boolean, number, string]][] = [
      [['', '', true, 30, '\0']],
      [['', '', true, 30, '']],
      [['a', '', true, 30, '\0']],
      [['a', '\xff', false, 1, '\xff']],
      [['\xff', '', false, 1, '']],
    ];
    await fc.assert(property, { seed: 1, numRuns: 60, examples });
  });

  test('a cursor that is damaged, or is that of another listing, is rejected (S4)', async () => {
    const client = connect();
    const view = client.namespace('ann/').text();
    for (const key of ['a/1', 'a/2']) await view.put(key, '');
    const cursor = (await view.page('a/', { limit: 1 })).cursor as string;
    const damaged = [cursor.slice(0, -1), cursor.slice(1), `${cursor}A`, 'undefined', '../bob', [cursor], 5];
    const calls = [
      ...damaged.map((bad) => () => view.page('a/', { cursor: bad as string })),
      () => view.page('a', { cursor }),
      () => view.page('a/', { cursor, reverse: true }),
      () => client.namespace('bob/').text().page('a/', { cursor }),
    ];
    for (const call of calls) {
      const message = expect.stringContaining('the cursor is damaged');
      await expect(call()).rejects.toMatchObject({ code: 'ERR_INVALID_ARGUMENT', message });
    }
  });

  test('a cursor outlives its key and a compaction, and a revision pins the pages (S3)', async () => {
    const client = connect();
    const view = client.namespace('pinned/').text();
    for (const key of ['a', 'b']) await view.put(key, 'old');
    const { header, cursor } = await view.page('', { limit: 1 });
    await view.delete('a');
    const modRevision = (await view.put('b', 'new')).header.revision;
    expect(await walk(view, '', { cursor, revision: header.revision })).toEqual(['old']);
    await compactAll(client);
    const next = await connect().namespace('pinned/').text().page('', { cursor });
    expect(next).toMatchObject({ entries: [{ key: 'b', value: 'new', modRevision }], cursor: undefined });
  });

  test('the options of a page may come from a query string (S4)', async () => {
    const view = connect().namespace('query/').text();
    for (const key of ['a', 'b', 'c']) await view.put(key, key);
    const keysFor = async (text: string) => {
      const query = new URLSearchParams(text);
      const options = { limit: query.get('limit'), cursor: query.get('cursor'), reverse: query.get('reverse') };
      return (await view.page('', options)).entries.map(({ key }) => key).join('');
    };
    expect(await keysFor('')).toBe('abc');
    expect(await keysFor('limit=&cursor=&reverse=')).toBe('abc');
    expect(await keysFor('limit=2&reverse=false')).toBe('ab');
    expect(await keysFor('limit=2&reverse=true')).toBe('cb');
    for (const text of ['limit=0', 'limit=-1', 'limit=1.5', 'limit=all', 'reverse=maybe']) {
      await expect(keysFor(text)).rejects.toThrow(`${text.split('=')[0]} must be`);
    }
  });

  test('with onInvalid, listings and histories go on after an invalid value, which can be replaced (S6)', async () => {
    const raw = connect().namespace('invalid/');
    const view = raw.json<number>();
    await view.put('a', 1);
    const modRevision = (await raw.put('a', '{')).header.revision;
    await view.put('b', 2);
    const listed = async (options: PageOptions) => {
      const values: number[] = [];
      for await (const [, value] of view.entries('', { onInvalid: options.onInvalid })) values.push(value);
      return values;
    };
    for (const call of [() => listed({}), () => view.page(), () => view.history('a')]) {
      await expect(call()).rejects.toMatchObject({ code: 'ERR_INVALID_VALUE', key: 'a', modRevision });
    }
    const errors: KeelError[] = [];
    const onInvalid = (error: KeelError) => void errors.push(error);
    expect(await listed({ onInvalid })).toEqual([2]);
    expect(await walk(view, '', { limit: 1, onInvalid })).toEqual([2]);
    expect((await view.history('a', { onInvalid })).changes).toMatchObject([{ value: 1 }]);
    expect(errors).toMatchObject(Array(3).fill({ key: 'a', modRevision }));

    const replace = (error: KeelError) =>
      view.put(error.key!, 0, { guard: Compare.modRevision(error.key!, '=', error.modRevision!) });
    await view.page('', { onInvalid: replace });
    expect(await listed({})).toEqual([0, 2]);
  });

  test('a limit for entries is answered with the call that has one', async () => {
    const entries = connect()
      .text()
      .entries('', { limit: 2 } as object);
    await expect(entries.next()).rejects.toThrow('Did you mean page(prefix, { limit })?');
    expect(
      await codeOf(
        connect()
          .text()
          .page('', { onInvalid: true as never }),
      ),
    ).toBe('ERR_INVALID_ARGUMENT');
  });
});
